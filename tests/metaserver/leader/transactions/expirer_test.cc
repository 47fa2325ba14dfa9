// Times to live and ephemeral files.
#include "tests/metaserver/machine/transactions/transaction_test.h"

namespace cairn::testing {
namespace {

class ExpirerTest : public TransactionTest {
 protected:
  ExpirerTest() { RunFor(1s); }

  // Returns how long the file stays from now on, up to a minute.
  Duration LifeOf(const std::string& path) {
    Duration life = 0s;
    for (; Exists(path) && life < 60s; life += 1s) RunFor(1s);
    return life;
  }
  v1::Step Keep(const std::string& path, uint32_t seconds) {
    return Do(v1::Step::KEEP, path, seconds);
  }
};

TEST_F(ExpirerTest, AFileGoesAfterItsTimeUnlessItIsKeptRenamedOrReplaced) {
  Run({Put("a", "", 5), Put("b", "", 5), Put("c", "", 5), Put("d", "", 5), Put("e", "", 5)});
  Run({Keep("b", 8), Keep("c", 0), From(v1::Step::RENAME, "d", "moved"), Put("e")});
  EXPECT_EQ(LifeOf("a"), 5s);
  EXPECT_EQ(LifeOf("b"), 3s);
  EXPECT_TRUE(Exists("c") && Exists("moved") && Exists("e"));
  EXPECT_EQ(LoadState(*group_->View())->books().life_count(), 0u);
  EXPECT_EQ(Try({Keep("", 5)}), Code::kIsDirectory);
}

TEST_F(ExpirerTest, RuleT4ARenewalThatIsAheadInTheLogWins) {
  Run({Put("a", "", 1)});
  group_->clock().Advance(1s);
  Begin(v1::FILES_TRANSACT, RequestOf({Keep("a", 40)}));
  group_->Tend();
  ASSERT_EQ(group_->leader().log->proposed.size(), 2u);
  EXPECT_EQ(LifeOf("a"), 40s);
}

TEST_F(ExpirerTest, RuleT4ANewLeaderGivesTimeToRenewButOnlyForOldTimers) {
  Run({Put("a", "", 5)});
  ChangeLeader();
  RunFor(1s);
  Run({Put("b", "", 2)});
  EXPECT_EQ(LifeOf("b"), 2s);
  EXPECT_EQ(LifeOf("a"), 27s);
}

TEST_F(ExpirerTest, RuleT4SoDoesALeaderThatHasStoodStill) {
  Run({Put("a", "", 5)});
  group_->clock().Advance(20s);  // It has not even looked at the timer yet.
  group_->Tend();
  EXPECT_EQ(LifeOf("a"), 30s);
  Run({Put("b", "", 5)});
  RunFor(1s);
  group_->clock().Advance(20s);
  group_->Tend();
  EXPECT_EQ(LifeOf("b"), 30s);
}

TEST_F(ExpirerTest, RuleT4SoDoesOneWhoseClockHasJumped) {
  Run({Put("a", "", 600)});
  group_->clock().Step(1h);
  group_->Tend();
  EXPECT_EQ(LifeOf("a"), 30s);
}

TEST_F(ExpirerTest, ManyFilesGoInFewEntries) {
  for (int i = 0; i < 3; ++i) {
    Steps steps(128, Sequential("n"));
    for (v1::Step& step : steps) step.set_seconds(1);
    Run(steps);
  }
  const size_t before = CountEntries();
  RunFor(2s);
  EXPECT_EQ(CountEntries(), before + 3);
  EXPECT_TRUE(BooksWalk::FindPaths(*group_->View()).empty());
}

TEST_F(ExpirerTest, AnEphemeralFileGoesWithItsLockHoweverThatEnds) {
  const v1::StepResult released = Run({Ephemeral("released")});
  EXPECT_TRUE(Holds(IfLocked("released", released.token())));
  EXPECT_EQ(Try({Keep("released", 1)}), Code::kInvalidArgument);
  owner_ = 2;
  EXPECT_EQ(Try({Ephemeral("released")}), Code::kWouldBlock);
  Run({Ephemeral("closed"), Release(released.inode())});
  owner_ = 1;
  Run({Ephemeral("evicted")});
  ChangeLeader();
  EXPECT_EQ(LifeOf("released"), 60s);

  Run({Release(released.inode())});
  EXPECT_EQ(LifeOf("released"), 1s);
  v1::CloseRequest close;
  close.set_session(session_);
  close.set_lock_owner(2);
  ASSERT_EQ(CodeOf(v1::METADATA_CLOSE, close), Code::kOk);
  EXPECT_EQ(LifeOf("closed"), 1s);
  Evict(session_);
  EXPECT_EQ(LifeOf("evicted"), 1s);
}

}  // namespace
}  // namespace cairn::testing
