#include "tests/metaserver/machine/apply/locking.h"

namespace cairn::testing {

namespace {

class LockTest : public LockingTest {};
CAIRN_OVER_BOTH_STORES(LockTest);

TEST_P(LockTest, PassesFromMountToMountInTheOrderOfRequests) {
  EXPECT_EQ(Write(a_, "/f"), "granted");
  EXPECT_EQ(Write(c_, "/f"), "waits");
  EXPECT_EQ(Read(b_, "/f"), "waits");
  EXPECT_EQ(Read(d_, "/f"), "waits");
  EXPECT_EQ(Unlock(a_, "/f"), "2");
  EXPECT_EQ(last_.woken(0), other_mount_);
  EXPECT_EQ(Unlock(c_, "/f"), "3 4");
  EXPECT_EQ(Locks("/f").held_size(), 2);
}

TEST_P(LockTest, LeavesNoRowWhenAllIsLetGo) {
  Write(a_, "/f", 0, 9);
  Write(a_, "/f", 20, 29);
  EXPECT_EQ(Write(c_, "/f"), "waits");
  EXPECT_EQ(LockRows(), 3u);
  Unlock(a_, "/f");
  Unlock(c_, "/f");
  Unlock(c_, "/g");
  EXPECT_EQ(LockRows(), 0u);
}

TEST_P(LockTest, WhoeverDoesNotWaitIsToldAndDoesNotWaitForHisTurnEither) {
  Read(a_, "/f");
  EXPECT_EQ(Ask(LockOf(c_, "/f", v1::LOCK_EXCLUSIVE, 0, 9, false)), "would block");
  EXPECT_EQ(Write(c_, "/f"), "waits");
  EXPECT_EQ(Ask(LockOf(d_, "/f", v1::LOCK_SHARED, 0, 9, false)), "granted");
}

TEST_P(LockTest, RuleM3ARetryHearsHowThingsStandNow) {
  Write(a_, "/f");
  const v1::Command wanted = LockOf(c_, "/f", v1::LOCK_EXCLUSIVE, 0, 9, true);
  EXPECT_EQ(Ask(wanted), "waits");
  EXPECT_EQ(Ask(wanted), "waits");
  EXPECT_EQ(Locks("/f").waiting_size(), 1);
  Unlock(a_, "/f");
  EXPECT_EQ(Ask(wanted), "granted");
  Unlock(c_, "/f");
  EXPECT_EQ(Ask(wanted), "granted");  // it was; and is not run again
  EXPECT_EQ(Locks("/f").held_size(), 0);
}

TEST_P(LockTest, AFlockOfAnotherTypeLetsGoOfTheOldOneWhateverComesOfIt) {
  EXPECT_EQ(Flock(a_, v1::LOCK_SHARED), "granted");
  EXPECT_EQ(Flock(c_, v1::LOCK_SHARED), "granted");
  EXPECT_EQ(Flock(a_, v1::LOCK_EXCLUSIVE), "would block");
  EXPECT_EQ(Locks("/f").held_size(), 1);
  EXPECT_EQ(Flock(c_, v1::LOCK_EXCLUSIVE), "granted");
}

TEST_P(LockTest, AFcntlUpgradeThatIsRefusedLeavesWhatWasThere) {
  Read(a_, "/f");
  Read(c_, "/f");
  EXPECT_EQ(Ask(LockOf(a_, "/f", v1::LOCK_EXCLUSIVE, 0, kLastByte, false)), "would block");
  EXPECT_EQ(Locks("/f").held_size(), 2);
}

TEST_P(LockTest, FlockAndFcntlDoNotMeet) {
  EXPECT_EQ(Flock(a_, v1::LOCK_EXCLUSIVE), "granted");
  EXPECT_EQ(Write(c_, "/f"), "granted");
  Unlock(a_, "/f");
  EXPECT_EQ(Locks("/f").held_size(), 2);
}

TEST_P(LockTest, NobodyLocksWhatIsGoneOrMakesNoSense) {
  v1::Command command = LockOf(a_, "/f", v1::LOCK_SHARED, 0, 9, false);
  command.mutable_lock()->set_inode(99);
  EXPECT_EQ(Namespace::CodeOf(Apply(command)), Code::kStaleHandle);
  EXPECT_EQ(Namespace::CodeOf(Apply(LockOf(a_, "/f", v1::LOCK_SHARED, 9, 0, false))),
            Code::kInvalidArgument);
  EXPECT_EQ(Namespace::CodeOf(Apply(LockOf({}, "/f", v1::LOCK_SHARED, 0, 9, false))),
            Code::kInvalidArgument);
  EXPECT_EQ(LockRows(), 0u);
}

// Repeats the file's only lock on every second byte. Thousands of commands would take quadratic
// time, because each one rewrites the whole row.
void RepeatOnlyLock(Namespace& fs, const std::string& path, uint64_t count) {
  const std::string key = schema::LockKey(fs.Resolve(path));
  v1::LockRecord record = fs.Find<v1::LockRecord>(key).value_or(v1::LockRecord());
  ASSERT_EQ(record.held_size(), 1);
  for (uint64_t at = 1; at < count; ++at) {
    v1::LockEntry& lock = *record.add_held();
    lock = record.held(0);
    lock.set_first(2 * at);
    lock.set_last(2 * at);
  }
  ASSERT_TRUE(fs.store().Write({{key, record.SerializeAsString()}}, /*sync=*/false).ok());
}

TEST_P(LockTest, AFileHasOnlySoManyLocks) {
  std::string answer = Write(a_, "/f", 0, 0);
  uint64_t at = 4090;
  RepeatOnlyLock(fs_, "/f", at);
  while (answer == "granted" && at < 20000) answer = Write(a_, "/f", 2 * at, 2 * at), ++at;
  EXPECT_EQ(answer, "too many locks");
  EXPECT_EQ(at, 4097u);
  EXPECT_EQ(Write(a_, "/g"), "granted");
  Unlock(a_, "/f", 0, 0);
  EXPECT_EQ(Write(a_, "/f", 0, 0), "granted");
}

TEST_P(LockTest, LettingGoOfTheMiddleMakesOneMoreAndMayBeRefused) {
  ASSERT_EQ(Write(a_, "/f", 0, 0), "granted");
  RepeatOnlyLock(fs_, "/f", 4095);
  ASSERT_EQ(Write(a_, "/f", 100'000, 100'010), "granted");
  EXPECT_EQ(Ask(LockOf(a_, "/f", v1::LOCK_NONE, 100'005, 100'005, false)), "too many locks");
  EXPECT_EQ(Ask(LockOf(a_, "/f", v1::LOCK_NONE, 100'005, 100'010, false)), "granted");
}

}  // namespace

}  // namespace cairn::testing
