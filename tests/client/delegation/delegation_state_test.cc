// What the simulation does not reach: files with bytes, several callers, and the paths of a loss.
#include "client/delegation/delegation_state.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <sys/stat.h>

#include "namespace/limits.h"
#include "namespace/rows/schema.h"

namespace cairn::client {
namespace {

using ::testing::ElementsAre;

class DelegationStateTest : public ::testing::Test {
 protected:
  static constexpr InodeId kTop{5};

  DelegationStateTest() {
    (void)state_.Reset(SessionId(9), callbacks_);
    state_.Allow(true);
    state_.NoteDirectory(kTop, kRootInode, "top");
    state_.Acquire(WantTop());
    EXPECT_TRUE(state_.TakeBatch().value().has_acquire());
    state_.OnBatchReply(GrantOfTop(), callbacks_);
  }

  static v1::DelegationRequest WantTop() {
    v1::DelegationRequest wanted;
    wanted.set_directory(kTop.value);
    return wanted;
  }
  static v1::CommitChangesResponse Reply() {
    v1::CommitChangesResponse reply;
    reply.set_may_delegate(true);
    return reply;
  }
  static v1::CommitChangesResponse GrantOfTop() {
    v1::InodeRecord top;
    top.mutable_attributes()->set_inode(kTop.value);
    top.mutable_attributes()->set_mode(S_IFDIR | 0755);
    top.mutable_attributes()->set_links(2);
    v1::CommitChangesResponse reply = Reply();
    reply.add_granted()->set_inode(kTop.value);
    v1::DelegatedRow& row = *reply.add_rows();
    row.set_key(schema::InodeKey(kTop));
    row.set_value(top.SerializeAsString());
    v1::Pool& pool = *reply.add_pools();
    pool.set_id(1);
    pool.set_generation(3);
    pool.set_chunk_size(kMinChunkSize);
    reply.set_first_inode(100);
    return reply;
  }

  std::optional<LocalReply> Run(v1::Command command) {
    std::optional<v1::DelegationRequest> wanted;
    return state_.Run(command, wanted);
  }
  InodeId Create(const std::string& name) {
    v1::Command command;
    command.mutable_create()->set_parent(kTop.value);
    command.mutable_create()->set_name(name);
    command.mutable_create()->set_flags(O_RDWR);
    return InodeId(Run(command).value().entry.attributes().inode());
  }
  static v1::Command Resize(InodeId inode, uint64_t size) {
    v1::Command command;
    command.mutable_set_attributes()->set_inode(inode.value);
    command.mutable_set_attributes()->set_size(size);
    return command;
  }

  ManualClock clock_;
  DelegationState::Callbacks callbacks_;
  DelegationState state_{clock_, {}};
};

TEST_F(DelegationStateTest, ABatchIsDueWellWithinASecond) {
  Create("f");
  EXPECT_LE(state_.NextBatchTime().value() - clock_.Now(), timing::kFlushDelay / 4);
}

TEST_F(DelegationStateTest, ANewFileCarriesTheGenerationThatTheMountLocatesItsChunksBy) {
  Create("f");
  v1::Command sent;
  ASSERT_TRUE(sent.ParseFromString(state_.TakeBatch().value().changes(0).command()));
  EXPECT_EQ(sent.layout_generation(), 3u);
}

TEST_F(DelegationStateTest, RuleL5ATokenComesOnlyWhenTheFileIsCommitted) {
  const InodeId file = Create("f");
  std::string token;
  state_.RequestToken(file, [&](const Result<std::string>& given) { token = given.value(); });
  EXPECT_THAT(state_.TakeBatch().value().tokens_for(), ElementsAre(file.value));
  EXPECT_TRUE(callbacks_.empty());
  v1::CommitChangesResponse reply = Reply();
  reply.add_tokens("sealed");
  state_.OnBatchReply(reply, callbacks_);
  callbacks_.at(0)();
  EXPECT_EQ(token, "sealed");
}

TEST_F(DelegationStateTest, RuleL5AGrowthIsCommittedBeforeBytesFillItAndACutIsTheLeaders) {
  const InodeId file = Create("f");
  EXPECT_TRUE(Run(Resize(file, 1u << 30)).value().precedes_data);
  EXPECT_FALSE(Run(Resize(file, 1)).has_value());
  EXPECT_EQ(state_.BeginDirect(Resize(file, 1)), state_.newest());
  EXPECT_FALSE(state_.IsDelegated(file));
  EXPECT_TRUE(state_.IsDelegated(kTop));
}

TEST_F(DelegationStateTest, RuleL5AQueuedSizeIncludesNoChunkWithoutAReservation) {
  v1::Command commit;
  commit.mutable_commit_write()->set_inode(Create("f").value);
  commit.mutable_commit_write()->set_end(uint64_t{kChunksOfNewFile} * kMinChunkSize + 1);
  EXPECT_FALSE(Run(commit).has_value());
  commit.mutable_commit_write()->set_end(uint64_t{kChunksOfNewFile} * kMinChunkSize);
  EXPECT_TRUE(Run(commit).has_value());
}

TEST_F(DelegationStateTest, RuleL1AWriterOfChunksIsCommittedBeforeItWrites) {
  const InodeId file = Create("f");
  v1::Command extend;
  extend.mutable_extend()->set_inode(file.value);
  EXPECT_FALSE(Run(extend).value().precedes_data);
  ASSERT_TRUE(Run(Resize(file, 1u << 20)).has_value());
  EXPECT_TRUE(Run(extend).value().precedes_data);
}

TEST_F(DelegationStateTest, NoGrantIsAskedForWhileADirectRequestIsInFlight) {
  (void)state_.BeginDirect(Resize(InodeId(77), 1));
  state_.Acquire(WantTop());
  EXPECT_FALSE(state_.MayChange());
  EXPECT_FALSE(state_.TakeBatch().has_value());
  state_.EndDirect();
  EXPECT_TRUE(state_.TakeBatch().value().has_acquire());
}

TEST_F(DelegationStateTest, ASlowDirectRequestDoesNotHoldOtherChangesUp) {
  (void)state_.BeginDirect(Resize(InodeId(77), 1));
  state_.Acquire(WantTop());
  clock_.Advance(state_.NextBatchTime().value() - clock_.Now());
  EXPECT_FALSE(state_.TakeBatch().has_value());
  EXPECT_TRUE(state_.MayChange());
}

TEST_F(DelegationStateTest, AFullQueueStopsChangesAndARecallEndsWithItsLastBatch) {
  v1::Command command;
  command.mutable_set_xattr()->set_inode(kTop.value);
  command.mutable_set_xattr()->set_name("user.large");
  command.mutable_set_xattr()->set_value(std::string(1u << 16, 'x'));
  while (state_.MayChange()) ASSERT_TRUE(Run(command).value().status.ok());
  EXPECT_EQ(state_.newest(), kMaxQueuedBytes >> 16);
  state_.OnRecall(kTop);
  while (!state_.IsSettled()) {
    const v1::CommitChangesRequest batch = state_.TakeBatch().value();
    state_.OnBatchReply(Reply(), callbacks_);
    EXPECT_LT(batch.ByteSizeLong(), 2 * ChangeQueue::kBatchBytes);
    EXPECT_EQ(batch.release(), state_.committed() == state_.newest());
  }
}

TEST_F(DelegationStateTest, ALossNamesThePathsAndFailsThoseWhoWaitForTokens) {
  const InodeId kept = Create("kept");
  const InodeId resized = Create("resized");
  ASSERT_TRUE(state_.TakeBatch().has_value());
  state_.OnBatchReply(Reply(), callbacks_);
  ASSERT_TRUE(Run(Resize(resized, 5)).has_value());
  const InodeId made = Create("made");
  ErrorCode code = ErrorCode::kOk;
  state_.RequestToken(made, [&](const Result<std::string>& given) { code = given.error().code(); });

  const LostChanges lost = state_.Reset(SessionId(10), callbacks_);
  EXPECT_THAT(lost.paths, ElementsAre("/top/made", "/top/resized"));
  EXPECT_THAT(lost.inodes, ElementsAre(kTop, resized, made));
  EXPECT_FALSE(state_.IsDelegated(kept));
  EXPECT_FALSE(state_.TakeBatch().has_value());
  callbacks_.at(0)();
  EXPECT_EQ(code, ErrorCode::kIoError);
}

TEST_F(DelegationStateTest, RuleL11AnFsyncSkipsOnlyTrailingChunkCommitsOfOtherFiles) {
  const InodeId synced = Create("synced");
  const InodeId other = Create("other");
  const uint64_t created = state_.newest();
  v1::Command commit;
  commit.mutable_commit_write()->set_inode(other.value);
  commit.mutable_commit_write()->set_end(8192);
  ASSERT_TRUE(Run(commit).value().status.ok());
  EXPECT_EQ(state_.NewestChangeForFsync(synced), created);
  EXPECT_EQ(state_.NewestChangeForFsync(other), created + 1);
  Create("later");
  EXPECT_EQ(state_.NewestChangeForFsync(synced), state_.newest());
}

}  // namespace
}  // namespace cairn::client
