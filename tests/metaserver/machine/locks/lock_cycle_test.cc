#include "metaserver/machine/locks/lock_cycle.h"

#include "tests/metaserver/machine/apply/locking.h"

namespace cairn::testing {

namespace {

class LockCycleTest : public LockingTest {
 protected:
  Process Nobody(uint64_t number) {
    return {number % 2 == 0 ? mount_ : other_mount_, 100 + number};
  }
};
CAIRN_OVER_BOTH_STORES(LockCycleTest);

TEST_P(LockCycleTest, TwoThatWaitForEachOtherInDifferentFilesAreFound) {
  Write(a_, "/f");
  Write(c_, "/g");
  EXPECT_EQ(Write(a_, "/g"), "waits");
  EXPECT_EQ(Write(c_, "/f"), "deadlock");
  EXPECT_EQ(Locks("/f").waiting_size(), 0);
  EXPECT_EQ(Unlock(c_, "/g"), "3");
}

TEST_P(LockCycleTest, TwoReadersThatBothWantToWriteAreFound) {
  Read(a_, "/f");
  Read(c_, "/f");
  EXPECT_EQ(Write(a_, "/f"), "waits");
  EXPECT_EQ(Write(c_, "/f"), "deadlock");
}

TEST_P(LockCycleTest, ALongChainIsNoCycleUntilItIsClosed) {
  constexpr uint64_t kChain = 50;
  for (uint64_t i = 0; i < kChain; ++i) ASSERT_EQ(Write(Nobody(i), "/f", i, i), "granted");
  for (uint64_t i = 0; i + 1 < kChain; ++i) {
    ASSERT_EQ(Write(Nobody(i), "/f", i + 1, i + 1), "waits") << i;
  }
  EXPECT_EQ(Write(Nobody(kChain - 1), "/f", 0, 0), "deadlock");
}

TEST_P(LockCycleTest, WhoeverOnlyWaitsForHisTurnClosesNoCycle) {
  Read(a_, "/f");
  EXPECT_EQ(Write(c_, "/f"), "waits");
  Write(d_, "/g");
  EXPECT_EQ(Read(d_, "/f"), "waits");   // behind c, not for what a has
  EXPECT_EQ(Write(a_, "/g"), "waits");  // a local file system has no deadlock here either
}

TEST_P(LockCycleTest, FlockKnowsNoDeadlocks) {
  Flock(a_, v1::LOCK_EXCLUSIVE);
  Write(c_, "/g");
  EXPECT_EQ(Write(a_, "/g"), "waits");
  EXPECT_EQ(Flock(c_, v1::LOCK_EXCLUSIVE, true), "waits");
}

}  // namespace

}  // namespace cairn::testing
