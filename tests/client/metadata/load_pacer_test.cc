#include "client/metadata/load_pacer.h"

#include <gtest/gtest.h>

namespace cairn::client {
namespace {

class LoadPacerTest : public ::testing::Test {
 protected:
  ManualClock clock_;
  LoadPacer pacer_{clock_};
};

TEST_F(LoadPacerTest, AWriteWaitsUntilTheLastOneIsPaidFor) {
  pacer_.SetRate(1000);
  EXPECT_TRUE(pacer_.TryTake(500));
  clock_.Advance(std::chrono::milliseconds(499));
  EXPECT_FALSE(pacer_.TryTake(1));
  clock_.Advance(std::chrono::milliseconds(2));
  EXPECT_TRUE(pacer_.TryTake(1));
}

TEST_F(LoadPacerTest, IdleTimeEarnsOnlyOneBurst) {
  pacer_.SetRate(1000);
  clock_.Advance(std::chrono::hours(1));
  EXPECT_TRUE(pacer_.TryTake(249));
  EXPECT_TRUE(pacer_.TryTake(2));
  EXPECT_FALSE(pacer_.TryTake(1));
}

TEST_F(LoadPacerTest, TheEndOfTheLimitCancelsTheDebt) {
  pacer_.SetRate(1);
  EXPECT_TRUE(pacer_.TryTake(1'000'000));
  pacer_.SetRate(0);
  pacer_.Await();
  EXPECT_TRUE(pacer_.TryTake(1'000'000));
  EXPECT_TRUE(pacer_.TryTake(1'000'000));
}

TEST_F(LoadPacerTest, ItIsLoadingForAWhileAfterEachWrite) {
  EXPECT_FALSE(pacer_.is_loading());
  EXPECT_TRUE(pacer_.TryTake(1));
  EXPECT_TRUE(pacer_.is_loading());
  clock_.Advance(LoadPacer::kLoadLingers);
  EXPECT_FALSE(pacer_.is_loading());
}

}  // namespace
}  // namespace cairn::client
