#include "chunkserver/replication/group/epoch_barrier.h"

#include <gtest/gtest.h>

#include <thread>

namespace cairn {
namespace {

TEST(RuleC6, NothingOfAnOlderEpochIsUnderWayBehindTheBarrier) {
  EpochBarrier barrier;
  auto old = std::make_unique<EpochBarrier::Pass>(barrier, Epoch(3));
  EXPECT_FALSE(
      barrier.WaitForOlder(Epoch(4), Deadline::After(std::chrono::milliseconds(1))));
  std::thread ends([&] { old.reset(); });
  EXPECT_TRUE(barrier.WaitForOlder(Epoch(4), Deadline::After(std::chrono::seconds(10))));
  ends.join();
}

TEST(RuleC6, TheOldestOperationUnderWayCountsNotTheNewest) {
  EpochBarrier barrier;
  const EpochBarrier::Pass old(barrier, Epoch(3));
  const EpochBarrier::Pass present(barrier, Epoch(4));
  EXPECT_FALSE(barrier.WaitForOlder(Epoch(4), Deadline::After(Duration::zero())));
}

TEST(EpochBarrierTest, OperationsOfTheSameEpochDoNotMatter) {
  EpochBarrier barrier;
  const EpochBarrier::Pass same(barrier, Epoch(4));
  EXPECT_TRUE(barrier.WaitForOlder(Epoch(4), Deadline::After(Duration::zero())));
}

}  // namespace
}  // namespace cairn
