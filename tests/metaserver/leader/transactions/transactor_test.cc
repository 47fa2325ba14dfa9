// Transactions beside the leases and delegations of mounts, beside each other, and tried again.
#include "tests/metaserver/machine/transactions/transaction_test.h"

namespace cairn::testing {
namespace {

class TransactorTest : public TransactionTest {
 protected:
  CallPtr BeginSteps(const Steps& steps, const Conditions& conditions = {}) {
    return Begin(v1::FILES_TRANSACT, RequestOf(steps, conditions));
  }
  CallPtr SendSteps(const Steps& steps, const Conditions& conditions = {}) {
    return Send(v1::FILES_TRANSACT, RequestOf(steps, conditions));
  }
  v1::LeaseMode TakeLease(const std::string& path) {
    v1::GetAttributesRequest request;
    request.set_inode(InodeAt(path));
    request.set_session(mount_);
    return Ask<v1::EntryResponse>(v1::METADATA_GET_ATTRIBUTES, request).value().lease();
  }

  const uint64_t mount_ = OpenSession("mount", /*leases=*/true);
};

TEST_F(TransactorTest, RuleT1WhatItTouchesOnlyInTheLogIsRecalledForAnotherTry) {
  Run({Mkdir("d"), Mkdir("e")});
  ASSERT_EQ(TakeLease("d"), v1::LEASE_READ);
  BeginSteps({Put("e/flag")});
  const CallPtr call = SendSteps({Put("d/x")}, {If(v1::Condition::EXISTS, "e/flag")});
  EXPECT_FALSE(call->answered() || Exists("d/x"));
  EXPECT_EQ(AnswerRecalls(mount_), 1);
  EXPECT_TRUE(AnswerTo(call).value().has_succeeded());
}

TEST_F(TransactorTest, RuleT1AConditionSeesWhatTheOwnMountHasQueued) {
  Run({Mkdir("d")});
  const uint64_t id = Acquire("d", mount_).first_inode();
  session_ = mount_;
  const CallPtr read = SendSteps({Get("d/x")});
  const CallPtr change = SendSteps({Put("y")}, {If(v1::Condition::ABSENT, "d/x")});
  EXPECT_FALSE(read->answered() || change->answered());
  ASSERT_EQ(ReturnWith("d", "x", id, mount_), Code::kOk);
  AnswerRecalls(mount_);
  EXPECT_EQ(AnswerTo(read).value().results(0).inode(), id);
  EXPECT_FALSE(AnswerTo(change).value().has_succeeded());
}

TEST_F(TransactorTest, RuleT2ATagIsReadAndComparedAfterTheWriterHasCommitted) {
  const v1::StepResult file = Run({Put("f")});
  ASSERT_EQ(BeginWriting(file.inode(), mount_), Code::kOk);
  const CallPtr read = SendSteps({Get("f")});
  const CallPtr swap = SendSteps({Put("f", "mine")}, {IfTag("f", file.tag())});
  EXPECT_FALSE(read->answered() || swap->answered());
  ASSERT_EQ(CommitWrite(file.inode(), mount_, /*last=*/false), Code::kOk);
  AnswerRecalls(mount_);
  EXPECT_NE(AnswerTo(read).value().results(0).tag(), file.tag());
  EXPECT_FALSE(AnswerTo(swap).value().has_succeeded());
}

TEST_F(TransactorTest, RuleT2AWriterThatIsShutOutChangesTheTag) {
  const v1::StepResult file = Run({Put("f")});
  ASSERT_EQ(BeginWriting(file.inode(), session_), Code::kOk);
  ASSERT_EQ(BeginWriting(file.inode(), mount_), Code::kOk);
  Evict(mount_);
  RunFor(1s);
  EXPECT_FALSE(Holds(IfTag("f", file.tag())));
}

TEST_F(TransactorTest, RuleT3ARetryRunsOnceAlsoWithAnotherLeader) {
  AnswerRecalls(mount_);
  Evict(mount_);
  const v1::TransactRequest request =
      RequestOf({Put("a"), Sequential("n")}, {If(v1::Condition::ABSENT, "a")});
  const CallPtr lost = Begin(v1::FILES_TRANSACT, request);
  group_->Depose(/*survivors=*/1);
  group_->Elect();
  EXPECT_EQ(CodeOf(AnswerTo(lost)), Code::kUnavailable);
  const v1::TransactResponse retry = Transact(request).value();
  ASSERT_TRUE(retry.has_succeeded());
  EXPECT_TRUE(Exists(retry.results(1).name()));
  EXPECT_EQ(BooksWalk::FindPaths(*group_->View()).size(), 2u);
}

TEST_F(TransactorTest, OfManySwapsOneWinsAndManyPutsAllSucceed) {
  const std::string tag = Run({Put("f")}).tag();
  std::vector<CallPtr> swaps;
  std::vector<CallPtr> puts;
  for (int i = 0; i < 40; ++i) {
    swaps.push_back(Begin(v1::FILES_TRANSACT, TransactionOf({Put("f")}, {IfTag("f", tag)})));
    puts.push_back(Begin(v1::FILES_TRANSACT, TransactionOf({Put("g")})));
  }
  group_->CommitAll();
  const auto won = [](const CallPtr& call) { return AnswerTo(call).value().has_succeeded(); };
  EXPECT_EQ(std::ranges::count_if(swaps, won), 1);
  EXPECT_EQ(std::ranges::count_if(puts, won), 40);
}

TEST_F(TransactorTest, RuleC11AReplacedFileStaysForThoseWhoHaveItOpen) {
  const uint64_t inode = Create("", "f", session_);
  Run({Put("f")});
  const auto orphan = LoadRow<v1::OrphanRecord>(*group_->View(), schema::OrphanKey(InodeId(inode)));
  EXPECT_THAT(orphan.value().value().holders(), ::testing::ElementsAre(session_));
}

}  // namespace
}  // namespace cairn::testing
