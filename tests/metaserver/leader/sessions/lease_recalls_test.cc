#include "tests/metaserver/leader/sessions/lease_table_fixture.h"

namespace cairn::testing {

namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

TEST_F(LeaseTableTest, OneWritesAndIsAskedForWhatItHasNotTold) {
  Write("write", kA, kThis);
  End("write");
  EXPECT_EQ(table_.ModeOf(kA, kThis), v1::LEASE_WRITE);
  EXPECT_EQ(table_.Grant(kB, kThis), v1::LEASE_NONE);
  uint64_t size = 0;
  table_.AskWriter(kB, kThis, false, [&](const auto& answer) { size = answer.size(); });
  Answer(kA, 77);
  EXPECT_EQ(size, 77u);
  EXPECT_EQ(table_.ModeOf(kA, kThis), v1::LEASE_WRITE);
  bool settled = false;
  table_.AskWriter(kB, kThis, true, [&](const auto&) { settled = true; });
  EXPECT_FALSE(settled);
  Answer(kA);
  EXPECT_TRUE(settled);
  EXPECT_EQ(table_.ModeOf(kA, kThis), v1::LEASE_READ);
  EXPECT_EQ(table_.Grant(kB, kThis), v1::LEASE_READ);
}

TEST_F(LeaseTableTest, ALateAnswerLowersNoLeaseThatIsNew) {
  Write("a", kA, kThis);
  End("a");
  table_.AskWriter(kB, kThis, true, [](const auto&) {});
  const std::vector<v1::Recall> first = Asked(kA);
  Listen(kA);
  Change("b", kB, {kThis});
  Answer(kA);  // the second one alone
  ASSERT_TRUE(Runs("b"));
  End("b");
  Write("again", kA, kThis);
  End("again");
  v1::RecallAnswer late;
  late.set_number(first.at(0).number());
  table_.TakeAnswer(kA, late);
  EXPECT_EQ(table_.ModeOf(kA, kThis), v1::LEASE_WRITE);
}

TEST_F(LeaseTableTest, RuleL3AReaderThatIsSilentCannotReadAnyMore) {
  ASSERT_EQ(table_.Grant(kA, kThis), v1::LEASE_READ);
  Change("chmod", kB, {kThis});
  EXPECT_THAT(TickAfter(timing::kMountLease), IsEmpty());
  EXPECT_FALSE(Runs("chmod"));
  EXPECT_THAT(TickAfter(timing::kMountLeaseEnded - timing::kMountLease), IsEmpty());
  EXPECT_TRUE(Runs("chmod"));
}

TEST_F(LeaseTableTest, RuleL1AWriterIsShutOutBeforeItsFilePassesOn) {
  Write("a", kA, kThis);
  End("a");
  Change("b", kB, {kThis});
  EXPECT_THAT(TickAfter(timing::kRecall - std::chrono::seconds(1)), IsEmpty());
  EXPECT_THAT(TickAfter(std::chrono::seconds(1)), ElementsAre(kA));
  EXPECT_THAT(TickAfter(timing::kRecall), IsEmpty());  // said once
  EXPECT_FALSE(Runs("b"));
  table_.Drop(kA);  // its fence has passed
  EXPECT_TRUE(Runs("b"));
}

TEST_F(LeaseTableTest, AWriterThatKeepsWritesForAbsentServersIsNotShutOut) {
  Write("a", kA, kThis);
  End("a");
  Change("b", kB, {kThis});
  for (int second = 0; second < 600; ++second) {
    Listen(kA);
    if (second % 10 == 0) table_.ExtendRecalls(kA);
    ASSERT_THAT(TickAfter(std::chrono::seconds(1)), IsEmpty());
  }
  EXPECT_THAT(TickAfter(timing::kRecall), ElementsAre(kA));  // It has fallen silent.
}

TEST_F(LeaseTableTest, ADrainingWriterMayBeSilentForASessionTimeout) {
  Write("a", kA, kThis);
  End("a");
  table_.ExtendRecalls(kA, /*is_draining=*/true);
  Change("b", kB, {kThis});
  EXPECT_THAT(TickAfter(timing::kSessionLife - std::chrono::seconds(1)), IsEmpty());
  EXPECT_THAT(TickAfter(std::chrono::seconds(1)), ElementsAre(kA));
}

TEST_F(LeaseTableTest, OnlyALongRecallOfADrainingWriterTellsOthersToWaitOn) {
  Write("a", kA, kThis);
  End("a");
  Change("b", kB, {kThis});
  const auto awaits_after = [&](int seconds, bool is_draining) {
    for (int second = 0; second < seconds; ++second) {
      Listen(kA);
      table_.ExtendRecalls(kA, is_draining);
      EXPECT_THAT(TickAfter(std::chrono::seconds(1)), IsEmpty());
    }
    return table_.AwaitsBacklog();
  };
  EXPECT_FALSE(awaits_after(1, /*is_draining=*/true));
  EXPECT_TRUE(awaits_after(100, /*is_draining=*/true));
  EXPECT_FALSE(awaits_after(10, /*is_draining=*/false));
}

// One that only reads may have pages of its kernel to write back.
TEST_F(LeaseTableTest, WhoeverGoesOnListeningHasTimeToWriteBack) {
  Write("a", kA, kThis);
  End("a");
  ASSERT_EQ(table_.Grant(kC, kThat), v1::LEASE_READ);
  Change("b", kB, {kThis});
  Change("c", kB, {kThat});
  const int seconds = 49;  // longer than it takes to replace a chunkserver
  for (int i = 0; i < seconds; ++i) {
    Listen(kA);
    Listen(kC);
    EXPECT_THAT(TickAfter(std::chrono::seconds(1)), IsEmpty());
  }
  Listen(kA);
  Listen(kC);
  EXPECT_THAT(TickAfter(std::chrono::seconds(1)), ::testing::UnorderedElementsAre(kA, kC));
}

TEST_F(LeaseTableTest, WhoeverHasMoreLeasesThanItMayIsAskedForTheOldest) {
  LeaseTable small(clock_, notices_, 3);
  small.Admit(kA);
  small.BeginWriting(kA, InodeId(1), false, [&](const auto&) { small.MakeWriter(kA, InodeId(1)); });
  for (uint64_t inode = 2; inode <= 3; ++inode) small.Grant(kA, InodeId(inode));
  EXPECT_THAT(Asked(kA), IsEmpty());
  small.Grant(kA, InodeId(2));  // once more
  EXPECT_EQ(small.Grant(kA, InodeId(4)), v1::LEASE_READ);
  const std::vector<v1::Recall> asked = Asked(kA);
  ASSERT_EQ(asked.size(), 1u);
  EXPECT_EQ(asked[0].inode(), 3u);                         // the first is written
  EXPECT_EQ(small.Grant(kA, InodeId(3)), v1::LEASE_NONE);  // until it has answered
  v1::RecallAnswer answer;
  answer.set_number(asked[0].number());
  small.TakeAnswer(kA, answer);
  EXPECT_EQ(small.Grant(kA, InodeId(3)), v1::LEASE_READ);
  small.TakeAnswer(kA, answer);  // late, and again
  EXPECT_EQ(small.ModeOf(kA, InodeId(3)), v1::LEASE_READ);
}

TEST_F(LeaseTableTest, WhoeverCreatesManyFilesIsAskedForTheOldest) {
  constexpr uint64_t kMost = 20;
  LeaseTable small(clock_, notices_, kMost);
  small.Admit(kA);
  for (uint64_t inode = 1; inode <= 5 * kMost; ++inode) {
    small.MakeWriter(kA, InodeId(inode));
    small.StopWriting(kA, InodeId(inode));
    EXPECT_EQ(small.Grant(kA, InodeId(inode)), v1::LEASE_READ) << inode;
    for (const v1::Recall& recall : Asked(kA)) {
      v1::RecallAnswer answer;
      answer.set_number(recall.number());
      small.TakeAnswer(kA, answer);
    }
    Listen(kA);
    EXPECT_LE(small.LeasesOf(kA), kMost);
  }
}

TEST_F(LeaseTableTest, NobodyIsShutOutForALeaseThatNobodyWaitsFor) {
  LeaseTable small(clock_, notices_, 1);
  small.Admit(kA);
  const auto tick = [&](Duration time) {
    Listen(kA);
    clock_.Advance(time);
    return small.Tick();
  };
  small.Grant(kA, kThis);
  small.Grant(kA, kThat);
  for (int i = 0; i < 100; ++i) EXPECT_THAT(tick(std::chrono::seconds(1)), IsEmpty());
  bool runs = false;
  small.BeginChange(kB, {kThis}, [&](const auto&) { runs = true; });
  for (int i = 0; i < 49; ++i) EXPECT_THAT(tick(std::chrono::seconds(1)), IsEmpty());
  EXPECT_THAT(tick(std::chrono::seconds(1)), ElementsAre(kA));
  EXPECT_FALSE(runs);
}

TEST_F(LeaseTableTest, AWriterWhoseConnectionIsClosedIsShutOutSoon) {
  Write("a", kA, kThis);
  End("a");
  table_.AskWriter(kB, kThis, false, [](const auto&) {});
  Listen(kA);
  gone_ = kA;
  EXPECT_THAT(TickAfter(std::chrono::milliseconds(100)), IsEmpty());
  EXPECT_THAT(TickAfter(timing::kRecallClosed), ElementsAre(kA));
}

TEST_F(LeaseTableTest, ALeaseThatIsGivenBackEndsWithItsRecall) {
  constexpr InodeId kDelegated{102};
  table_.Grant(kA, kThis);
  table_.Grant(kB, kThis);
  table_.MakeWriter(kA, kThat);
  ASSERT_NE(table_.TryDelegate(kA, kDelegated), v1::LEASE_NONE);
  table_.GiveBack(kA, {kThat, kDelegated, kThis, kThis, InodeId(999)});
  EXPECT_EQ(table_.LeasesOf(kA), 3u);
  Answer(kA);
  EXPECT_THAT(Asked(kA), IsEmpty());
  EXPECT_EQ(table_.LeasesOf(kA), 2u);
  EXPECT_EQ(table_.ModeOf(kA, kThis), v1::LEASE_NONE);
  EXPECT_EQ(table_.ModeOf(kB, kThis), v1::LEASE_READ);
}

TEST_F(LeaseTableTest, ASessionExceedsItsShareWhileTheTableHasRoom) {
  constexpr uint64_t kRoom = 3000;
  LeaseTable small(clock_, notices_, 2, kRoom);
  for (const SessionId session : {kA, kB}) {  // The second finds the room of the first free again.
    small.Admit(session);
    for (uint64_t inode = 1; inode <= kRoom; ++inode) {
      ASSERT_EQ(small.Grant(session, InodeId(inode)), v1::LEASE_READ);
    }
    EXPECT_THAT(Asked(session), IsEmpty());
    small.Grant(session, InodeId(kRoom + 1));
    EXPECT_EQ(Asked(session).size(), 1u);
    small.Drop(session);
    EXPECT_EQ(small.ModeOf(session, InodeId(kRoom)), v1::LEASE_NONE);
  }
}

TEST_F(LeaseTableTest, RuleC11ASilentReaderIsPresumedToHoldTheFileUntilItAnswersOrEnds) {
  for (const SessionId session : {kA, kB}) ASSERT_TRUE(table_.AllowOpens(session));
  for (const SessionId session : {kA, kB, kC}) table_.Grant(session, kThis);
  Change("unlink", SessionId(), {kThis});
  TickAfter(timing::kMountLeaseEnded);
  ASSERT_TRUE(Runs("unlink"));
  End("unlink");
  EXPECT_THAT(table_.PresumedHolders(kThis), ::testing::UnorderedElementsAre(kA, kB));
  EXPECT_EQ(table_.TryDelegate(kC, kThis), v1::LEASE_NONE);
  v1::RecallAnswer answer;
  answer.set_number(Asked(kA).at(0).number());
  EXPECT_EQ(table_.TakeAnswer(kB, answer), InodeId(0));
  EXPECT_EQ(table_.TakeAnswer(kA, answer), kThis);
  EXPECT_THAT(table_.PresumedHolders(kThis), ElementsAre(kB));
  table_.Drop(kB);
  EXPECT_THAT(table_.PresumedHolders(kThis), IsEmpty());
}

}  // namespace

}  // namespace cairn::testing
