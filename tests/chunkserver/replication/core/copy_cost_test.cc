#include "chunkserver/replication/core/copy_cost.h"

#include <gtest/gtest.h>

namespace cairn {
namespace {

using namespace std::chrono_literals;

class CopyCostTest : public testing::Test {
 protected:
  static constexpr uint64_t kPieceBytes = 1u << 20;

  void NotePieces(int count, Duration took) {
    for (int i = 0; i < count; ++i) cost_.NotePiece(kPieceBytes, took, clock_.Now());
  }
  double CostMs() const {
    return std::chrono::duration<double, std::milli>(cost_.Of(kPieceBytes)).count();
  }

  ManualClock clock_;
  CopyCost cost_;
};

TEST_F(CopyCostTest, APieceThatWaitsForNothingCostsItsOwnTime) {
  EXPECT_EQ(CostMs(), 0);
  NotePieces(10, 10ms);
  EXPECT_NEAR(CostMs(), 10, 0.01);
}

TEST_F(CopyCostTest, WaitingCostsSeveralTimesItsLengthUntilItEnds) {
  NotePieces(1, 10ms);
  NotePieces(100, 20ms);
  EXPECT_NEAR(CostMs(), 10 + (10 * CopyCost::kCostOfWaiting), 0.01);
  NotePieces(100, 10ms);
  EXPECT_NEAR(CostMs(), 10, 0.01);
}

TEST_F(CopyCostTest, TheLeastRateIsAlwaysLeft) {
  NotePieces(1, 10ms);
  NotePieces(100, 1s);
  EXPECT_EQ(cost_.Of(CopyCost::kLeastBytesPerSecond), 1s);
}

TEST_F(CopyCostTest, ALinkThatHasBecomeSlowerStopsCountingAsContended) {
  NotePieces(1, 10ms);
  clock_.Advance(CopyCost::kBestLasts);
  NotePieces(100, 20ms);
  EXPECT_NEAR(CostMs(), 20, 0.01);
}

}  // namespace
}  // namespace cairn
