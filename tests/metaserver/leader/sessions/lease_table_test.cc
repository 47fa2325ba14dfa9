#include "metaserver/leader/sessions/lease_table.h"

#include <random>
#include <string>

#include "tests/metaserver/leader/sessions/lease_table_fixture.h"

namespace cairn::testing {

namespace {

using ::testing::IsEmpty;

TEST_F(LeaseTableTest, ManyReadAndAChangeWaitsForThemAll) {
  EXPECT_EQ(table_.Grant(kA, kThis), v1::LEASE_READ);
  EXPECT_EQ(table_.Grant(kB, kThis), v1::LEASE_READ);
  Change("chmod", kC, {kThis});
  EXPECT_FALSE(Runs("chmod"));
  EXPECT_EQ(table_.Grant(kC, kThis), v1::LEASE_NONE);  // it would outlive what is about to change
  Answer(kA);
  EXPECT_FALSE(Runs("chmod"));
  Answer(kB);
  EXPECT_TRUE(Runs("chmod"));
  EXPECT_EQ(table_.Grant(kA, kThis), v1::LEASE_NONE);
  EXPECT_EQ(table_.Grant(kC, kThis), v1::LEASE_READ);  // its own change it will see
  End("chmod");
  EXPECT_EQ(table_.Grant(kA, kThis), v1::LEASE_READ);
}

TEST_F(LeaseTableTest, NeedsFrequentTicksOnlyWhileARecallIsUnanswered) {
  table_.Grant(kA, kThis);
  EXPECT_FALSE(table_.IsWaiting());
  Change("chmod", kC, {kThis});
  EXPECT_TRUE(table_.IsWaiting());
  Answer(kA);
  EXPECT_FALSE(table_.IsWaiting());
}

TEST_F(LeaseTableTest, NeedsFrequentTicksWhileADelegationIsRecalled) {
  ASSERT_NE(table_.TryDelegate(kA, kThis), v1::LEASE_NONE);
  EXPECT_FALSE(table_.IsWaiting());
  table_.RecallAllDelegations([] {});
  EXPECT_TRUE(table_.IsWaiting());
  table_.EndDelegation(kA);
  EXPECT_FALSE(table_.IsWaiting());
}

TEST_F(LeaseTableTest, NeedsFrequentTicksUntilTheLeasesOfAnEarlierTermHaveEnded) {
  table_.Restore(Term(7), {kA, kB}, {});
  EXPECT_TRUE(table_.IsWaiting());
  TickAfter(timing::kMountLeaseEnded);
  EXPECT_FALSE(table_.IsWaiting());
}

TEST_F(LeaseTableTest, ACancelledRemovalFreesItsInodesAndNeverRuns) {
  int runs = 0;
  const auto count = [&](const LeaseTable::Change&) { ++runs; };
  const InodeId first = std::min(kThis, kThat);
  table_.Grant(kA, std::max(kThis, kThat));
  const auto cancel = table_.BeginCancellableRemoval({kThis, kThat}, count);
  Change("chmod", kB, {first});
  EXPECT_FALSE(Runs("chmod"));
  EXPECT_TRUE(cancel());
  EXPECT_TRUE(Runs("chmod"));
  End("chmod");
  Answer(kA);
  EXPECT_EQ(runs, 0);
  EXPECT_FALSE(table_.BeginCancellableRemoval({kThis, kThat}, count)());
  EXPECT_EQ(runs, 1);
}

TEST_F(LeaseTableTest, AMountAloneIsNeverAsked) {
  EXPECT_EQ(table_.Grant(kA, kThis), v1::LEASE_READ);
  Change("chmod", kA, {kThis, kThat});
  EXPECT_TRUE(Runs("chmod"));
  Write("write", kA, kThat);
  EXPECT_FALSE(Runs("write"));  // it begins when the other change has ended
  End("chmod");
  EXPECT_TRUE(Runs("write"));
  EXPECT_THAT(Asked(kA), IsEmpty());
}

TEST_F(LeaseTableTest, RuleL4AWriterGoesAheadOfWhoeverWantsItsLease) {
  Write("write", kA, kThis);
  End("write");
  Write("take over", kB, kThis);
  EXPECT_FALSE(Runs("take over"));
  Change("flush", kA, {kThis});  // what it buffers has to get out before it can answer
  EXPECT_TRUE(Runs("flush"));
  End("flush");
  Answer(kA);
  EXPECT_TRUE(Runs("take over"));
  Write("back", kA, kThis);
  EXPECT_FALSE(Runs("back"));
}

TEST_F(LeaseTableTest, RuleL4AReaderCommitsWhatItsKernelWroteBackBeforeItLetsGo) {
  table_.Grant(kA, kThis);
  table_.Grant(kC, kThis);
  Write("take over", kB, kThis);
  Commit("flush", kA, kThis);
  EXPECT_FALSE(Runs("flush"));  // the other one reads still
  Answer(kC);
  EXPECT_TRUE(Runs("flush"));
  EXPECT_FALSE(Runs("take over"));
  End("flush");
  EXPECT_FALSE(Runs("take over"));
  Answer(kA);
  EXPECT_TRUE(Runs("take over"));
}

TEST_F(LeaseTableTest, RuleL4OfTwoThatCommitBeforeTheyLetGoOneBegins) {
  table_.Grant(kA, kThis);
  table_.Grant(kC, kThis);
  Write("take over", kB, kThis);
  Commit("a", kA, kThis);
  EXPECT_FALSE(Runs("a"));
  Commit("c", kC, kThis);
  EXPECT_TRUE(Runs("c"));
  End("c");
  EXPECT_FALSE(Runs("a"));
  Answer(kC);
  EXPECT_TRUE(Runs("a"));
  End("a");
  Answer(kA);
  EXPECT_TRUE(Runs("take over"));
}

TEST_F(LeaseTableTest, WritersTakeTurnsInTheOrderInWhichTheyCame) {
  Write("a", kA, kThis);
  End("a");
  Write("b", kB, kThis);
  Write("c", kC, kThis);
  Answer(kA);
  EXPECT_TRUE(Runs("b"));
  EXPECT_FALSE(Runs("c"));
  End("b");
  Answer(kB);
  EXPECT_TRUE(Runs("c"));
}

TEST_F(LeaseTableTest, RuleM8ANewLeaderWaitsForReadersItDoesNotKnow) {
  table_.Restore(Term(7), {kA, kB}, {{kB, kThat}});
  EXPECT_EQ(table_.ModeOf(kB, kThat), v1::LEASE_WRITE);
  table_.Admit(kA);  // it holds nothing any more
  Change("by a", kA, {kThis});
  EXPECT_FALSE(Runs("by a"));
  table_.Admit(kB);
  EXPECT_TRUE(Runs("by a"));
  table_.Restore(Term(7), {kA, kB}, {});
  table_.Admit(kA);
  Change("later", kA, {kThis});
  EXPECT_THAT(TickAfter(timing::kMountLeaseEnded), IsEmpty());
  EXPECT_TRUE(Runs("later"));
}

TEST_F(LeaseTableTest, WhoWaitsGoesOnWhenTheLeaderLeadsNoMore) {
  ASSERT_EQ(table_.Grant(kA, kThis), v1::LEASE_READ);
  Change("chmod", kB, {kThis});
  bool told = false;
  Write("write", kA, kThat);
  End("write");
  table_.AskWriter(kB, kThat, true, [&](const auto&) { told = true; });
  table_.Abandon();
  EXPECT_FALSE(Runs("chmod"));  // not on the thread that applies
  table_.Tick();
  EXPECT_TRUE(Runs("chmod"));
  EXPECT_TRUE(told);
  End("chmod");  // of the earlier term: it ends nothing now
  table_.Restore(Term(7), {}, {});
  table_.Admit(kC);
  EXPECT_EQ(table_.Grant(kC, kThis), v1::LEASE_READ);
}

// Whatever sessions do, in any order: while one writes nobody else has a lease, and while one
// changes an inode nobody else can begin to rely on it.
TEST_F(LeaseTableTest, AtMostOneWritesAndNobodyReadsMeanwhile) {
  const char* given = std::getenv("CAIRN_SEED");
  const uint64_t seed = given != nullptr ? std::stoull(given) : std::random_device()();
  SCOPED_TRACE("CAIRN_SEED=" + std::to_string(seed));
  std::mt19937_64 random(seed);
  const std::vector<SessionId> sessions = {kA, kB, kC};
  const std::vector<InodeId> inodes = {kThis, kThat};
  for (int step = 0; step < 20000; ++step) {
    const SessionId session = sessions[random() % sessions.size()];
    const InodeId inode = inodes[random() % inodes.size()];
    const std::string name = std::to_string(random() % 6);
    switch (random() % 7) {
      case 0:
        table_.Grant(session, inode);
        break;
      case 1:
        if (!Runs(name)) Change(name, session, random() % 2 == 0 ? inodes : std::vector{inode});
        break;
      case 2:
        if (!Runs(name)) Write(name, session, inode, /*flushes=*/random() % 2 == 0);
        break;
      case 3:
        End(name);
        break;
      case 4:
        table_.StopWriting(session, inode);
        break;
      case 5:
        if (!Runs(name)) Commit(name, session, inode);
        break;
      default:
        Answer(session);
    }
    for (const InodeId each : inodes) {
      int writers = 0;
      int readers = 0;
      for (const SessionId holder : sessions) {
        writers += table_.ModeOf(holder, each) == v1::LEASE_WRITE ? 1 : 0;
        readers += table_.ModeOf(holder, each) == v1::LEASE_READ ? 1 : 0;
      }
      ASSERT_LE(writers, 1) << "step " << step;
      ASSERT_TRUE(writers == 0 || readers == 0) << "step " << step;
    }
  }
  // Nobody waits for ever, behind however many.
  Change("last", kA, inodes);
  for (int round = 0; round < 200000 && !Runs("last"); ++round) {
    if (!changes_.empty()) End(changes_.begin()->first);
    for (const SessionId session : sessions) Answer(session);
  }
  EXPECT_TRUE(Runs("last"));
}

}  // namespace

}  // namespace cairn::testing
