#include "client/write/write_budget.h"

#include <gtest/gtest.h>

namespace cairn::client {
namespace {

class WriteBudgetTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kUnit = 64U << 10;

  int AcquireAll() {
    int units = 0;
    while (budget_.TryAcquire(kUnit)) ++units;
    return units;
  }

  uint64_t drain_units_ = 100;
  WriteBudget budget_{400 * kUnit, [this] { return drain_units_ * kUnit; }};
};

TEST_F(WriteBudgetTest, TheLowerOfTheDrainLimitAndTheMemoryLimitHolds) {
  EXPECT_EQ(AcquireAll(), 100);
  drain_units_ = 1000;
  EXPECT_EQ(AcquireAll(), 300);
  EXPECT_TRUE(budget_.TryOverdraw(100 * kUnit));
  EXPECT_FALSE(budget_.TryOverdraw(1));
}

TEST_F(WriteBudgetTest, WritersGoOnSlowlyWhileABacklogDrains) {
  AcquireAll();
  drain_units_ = 10;
  budget_.Release(40 * kUnit);
  EXPECT_EQ(AcquireAll(), 10);
  for (int i = 0; i < 100; ++i) {
    budget_.Release(kUnit);
    AcquireAll();
  }
  EXPECT_EQ(budget_.used(), 10 * kUnit);
}

TEST_F(WriteBudgetTest, SmallWritesPassALargeOneButDoNotStarveIt) {
  AcquireAll();
  WriteBudget::Request large(budget_, 16 * kUnit);
  int passed = 0;
  while (passed < 100 && !large.Await(Deadline::After(Duration::zero()))) {
    budget_.Release(kUnit);
    passed += AcquireAll();
  }
  EXPECT_EQ(passed, 15);
}

}  // namespace
}  // namespace cairn::client
