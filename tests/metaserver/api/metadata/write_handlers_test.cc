#include <memory>
#include <string>

#include "common/cluster_version.h"
#include "namespace/limits.h"
#include "tests/common/require.h"
#include "tests/metaserver/api/metadata/service_test.h"

namespace cairn::testing {
namespace {

// A has made the file and holds its write lease. Mounts answer recalls only when told to.
class MetadataExtendTest : public ServiceTest {
 protected:
  using ServiceTest::ServiceTest;
  using Pending = std::shared_ptr<RecordedCall>;

  uint64_t Mount(const std::string& client) {
    v1::OpenSessionRequest request;
    request.set_client_id(client);
    request.set_leases(true);
    return ValueOf(Ask<v1::OpenSessionResponse>(v1::METADATA_OPEN_SESSION, request)).session();
  }
  // Returns how many recalls the session had.
  int AnswerRecalls(uint64_t session, uint64_t size = 0) {
    v1::ListenRequest request;
    request.set_session(session);
    const auto news = ValueOf(Ask<v1::ListenResponse>(v1::METADATA_LISTEN, request));
    for (const v1::Recall& recall : news.recalls()) {
      v1::RecallAnswer answer;
      answer.set_number(recall.number());
      answer.set_size(size);
      leases_->TakeAnswer(SessionId(session), answer);
    }
    return news.recalls_size();
  }
  v1::ExtendRequest RangeOf(uint64_t session, uint64_t begin, uint64_t end) {
    v1::ExtendRequest request;
    *request.mutable_id() = NextId(session);
    request.set_inode(inode_);
    request.mutable_range()->set_begin(begin);
    request.mutable_range()->set_end(end);
    request.set_holds_ranges(true);
    return request;
  }
  Pending AskRange(uint64_t session, uint64_t begin, uint64_t end) {
    return Send(v1::METADATA_EXTEND, RangeOf(session, begin, end));
  }
  static v1::EntryResponse ReplyTo(const Pending& call) {
    return ValueOf(call->Answer<v1::EntryResponse>());
  }
  // Both ask at the same time. Returns the reply to B.
  v1::EntryResponse Compete() {
    const Pending second = AskRange(b_, 100, 200);
    AskRange(a_, 0, 100);
    AnswerRecalls(a_);
    return ReplyTo(second);
  }
  void Share() { ASSERT_EQ(Compete().range().end(), 200u); }
  v1::EntryResponse CommitAt(uint64_t session, int64_t seconds) {
    v1::CommitWriteRequest request;
    *request.mutable_id() = NextId(session);
    request.set_inode(inode_);
    request.mutable_modify_time()->set_seconds(seconds);
    return ReplyTo(Send(v1::METADATA_COMMIT_WRITE, request));
  }

  const uint64_t a_ = Mount("a");
  const uint64_t b_ = Mount("b");
  const uint64_t inode_ = Create("x", a_).attributes().inode();
};

TEST_F(MetadataExtendTest, OnlyTheFirstRangeOfASessionCostsALogEntry) {
  Share();
  const size_t entries = entries_.size();
  const v1::EntryResponse reply = ReplyTo(AskRange(a_, 200, 300));
  EXPECT_EQ(reply.range().end(), 300u);
  EXPECT_EQ(reply.lease(), v1::LEASE_NONE);
  EXPECT_EQ(entries_.size(), entries);
}

class MetadataExtendAtVersion2Test : public MetadataExtendTest {
 protected:
  MetadataExtendAtVersion2Test() : MetadataExtendTest(/*cluster_version=*/2) {}
};

TEST_F(MetadataExtendAtVersion2Test, NoFileIsSharedBeforeTheUpgradeIsFinalized) {
  EXPECT_FALSE(Compete().has_range());
  EXPECT_EQ(leases_->ModeOf(SessionId(b_), InodeId(inode_)), v1::LEASE_WRITE);
}

TEST_F(MetadataExtendTest, RuleL6AFileWithInlineDataIsNotShared) {
  v1::CommitWriteRequest commit;
  *commit.mutable_id() = NextId(a_);
  commit.set_inode(inode_);
  commit.set_inline_data("small");
  commit.set_end(5);
  ReplyTo(Send(v1::METADATA_COMMIT_WRITE, commit));
  EXPECT_FALSE(Compete().has_range());
  EXPECT_EQ(leases_->CountSharers(InodeId(inode_)), 0u);
}

TEST_F(MetadataExtendTest, AnEmptyOrEndlessRangeIsRefused) {
  Share();
  for (const uint64_t end : {uint64_t{0}, uint64_t{7}, UINT64_MAX}) {
    EXPECT_EQ(CodeOf(AskRange(a_, 7, end)->Answer<v1::EntryResponse>()), Code::kInvalidArgument);
  }
}

TEST_F(MetadataExtendTest, ReservationsAndOpensForWritingRecallNobody) {
  Share();
  v1::ExtendRequest reserve;
  *reserve.mutable_id() = NextId(b_);
  reserve.set_inode(inode_);
  reserve.mutable_chunks()->set_count(32);
  EXPECT_EQ(ReplyTo(Send(v1::METADATA_EXTEND, reserve)).lease(), v1::LEASE_NONE);
  EXPECT_EQ(CodeOf(Open(inode_, Mount("c"), O_WRONLY)), Code::kOk);
  EXPECT_EQ(AnswerRecalls(a_) + AnswerRecalls(b_), 0);
}

TEST_F(MetadataExtendTest, RuleL4ASharerGetsANewTokenWithoutARecallAndAnotherReaderWaits) {
  Share();
  EXPECT_EQ(CodeOf(Open(inode_, a_, O_RDONLY)), Code::kOk);
  EXPECT_EQ(AnswerRecalls(a_) + AnswerRecalls(b_), 0);
  EXPECT_NE(CodeOf(Open(inode_, Mount("c"), O_RDONLY)), Code::kOk);
  EXPECT_EQ(AnswerRecalls(a_) + AnswerRecalls(b_), 2);
}

TEST_F(MetadataExtendTest, AMountThatKnowsNoRangesGetsTheFileFromAllSharers) {
  Share();
  v1::ExtendRequest old = RangeOf(Mount("c"), 0, 1);
  old.clear_range();
  const Pending call = Send(v1::METADATA_EXTEND, old);
  EXPECT_EQ(AnswerRecalls(a_), 1);
  EXPECT_FALSE(call->answered());
  EXPECT_EQ(AnswerRecalls(b_), 1);
  EXPECT_EQ(ReplyTo(call).lease(), v1::LEASE_WRITE);
}

TEST_F(MetadataExtendTest, AStatTellsTheCommittedSizeFromTheWrittenOne) {
  Share();
  Commit(inode_, a_, 100);
  v1::GetAttributesRequest request;
  request.set_inode(inode_);
  request.set_session(a_);
  const Pending stat = Send(v1::METADATA_GET_ATTRIBUTES, request);
  AnswerRecalls(b_, 200);
  EXPECT_EQ(ReplyTo(stat).attributes().size(), 200u);
  EXPECT_EQ(ReplyTo(stat).committed_size(), 100u);
}

TEST_F(MetadataExtendTest, ALateCommitDoesNotTurnTheModifyTimeBack) {
  Share();
  const int64_t now = clock_.WallNow().seconds;
  CommitAt(a_, now + 2);
  EXPECT_EQ(CommitAt(b_, now + 1).attributes().modify_time().seconds(), now + 2);
}

TEST_F(MetadataExtendTest, RuleM8ANewLeaderKnowsEverySharer) {
  Share();
  Restart();
  EXPECT_EQ(leases_->CountSharers(InodeId(inode_)), 2u);
}

TEST_F(MetadataExtendTest, RuleM8ARepeatedRequestGetsNoRangeThatItsRowDoesNotShow) {
  const v1::ExtendRequest first = RangeOf(b_, 100, 200);
  Send(v1::METADATA_EXTEND, first);
  AnswerRecalls(a_);
  v1::SetAttributesRequest chmod;
  chmod.set_inode(inode_);
  chmod.set_mode(0600);
  Send(v1::METADATA_SET_ATTRIBUTES, chmod);
  const Pending again = Send(v1::METADATA_EXTEND, first);
  AskRange(a_, 0, 100);
  AnswerRecalls(b_);
  EXPECT_FALSE(ReplyTo(again).has_range());
  EXPECT_FALSE(leases_->Shares(SessionId(b_), InodeId(inode_)));
}

class InlineCommitTest : public MetadataExtendTest {
 protected:
  v1::CommitWritesRequest BatchOf(const std::vector<uint64_t>& inodes, size_t bytes = 10) {
    v1::CommitWritesRequest request;
    *request.mutable_id() = NextId(a_);
    for (const uint64_t inode : inodes) {
      v1::CommitWriteRequest& commit = *request.add_commits();
      commit.set_inode(inode);
      commit.set_inline_data(std::string(bytes, 'x'));
      commit.set_end(bytes);
      commit.set_last(true);
    }
    return request;
  }
  Code CommitBatch(const v1::CommitWritesRequest& request) {
    return CodeOf(Ask<v1::CommitWritesResponse>(v1::METADATA_COMMIT_WRITES, request));
  }
  uint64_t SizeOf(uint64_t inode) {
    return ValueOf(LoadInode(*state_->View(), InodeId(inode))).attributes().size();
  }
  bool MayInlineJournals() {
    v1::ListenRequest request;
    request.set_session(a_);
    return ValueOf(Ask<v1::ListenResponse>(v1::METADATA_LISTEN, request)).may_inline_journals();
  }

  const uint64_t second_ = Create("second", a_).attributes().inode();
};

TEST_F(InlineCommitTest, RuleM3ABatchIsOneEntryAndItsRetrySucceeds) {
  const v1::CommitWritesRequest batch = BatchOf({inode_, second_});
  const size_t before = entries_.size();
  EXPECT_EQ(CommitBatch(batch), Code::kOk);
  EXPECT_EQ(entries_.size(), before + 1);
  EXPECT_EQ(SizeOf(inode_) + SizeOf(second_), 20u);
  EXPECT_EQ(CommitBatch(batch), Code::kOk);
}

TEST_F(InlineCommitTest, ABatchWithOneBadCommitChangesNothing) {
  v1::CommitWritesRequest batch = BatchOf({inode_, second_});
  batch.mutable_commits(1)->set_inline_version(99);
  EXPECT_EQ(CommitBatch(batch), Code::kStaleGeneration);
  EXPECT_EQ(CommitBatch(BatchOf({inode_, kRootInode.value})), Code::kWouldBlock);
  EXPECT_EQ(CommitBatch(BatchOf(std::vector(kMaxBatchedCommits + 1, inode_))), Code::kTooLarge);
  EXPECT_EQ(CommitBatch(BatchOf({inode_}, kMaxInlineJournalBytes + 1)), Code::kTooLarge);
  EXPECT_EQ(SizeOf(inode_), 0u);
}

TEST_F(InlineCommitTest, RuleL6AnOlderMountGetsNoInlineJournal) {
  ASSERT_EQ(CommitBatch(BatchOf({second_}, kMaxInlineBytes + 1)), Code::kOk);
  EXPECT_TRUE(MayInlineJournals());
  peer_.hello.set_role(v1::ROLE_CLIENT);
  const uint64_t older = Mount("older");
  EXPECT_FALSE(MayInlineJournals());

  const v1::EntryResponse found = ValueOf(Lookup("second"));
  EXPECT_EQ(found.attributes().size(), kMaxInlineBytes + 1);
  EXPECT_FALSE(found.file().has_layout());
  EXPECT_EQ(CodeOf(Open(second_, older, O_RDONLY)), Code::kNotSupported);
  peer_.hello.set_features(v1::FEATURE_INLINE_JOURNALS);
  EXPECT_EQ(ValueOf(Open(second_, b_, O_RDONLY)).file().inline_data().size(), kMaxInlineBytes + 1);
}

}  // namespace
}  // namespace cairn::testing
