#include "chunkserver/replication/disk/copy_throttle.h"

#include <gtest/gtest.h>

namespace cairn {
namespace {

using namespace std::chrono_literals;

class CopyThrottleTest : public testing::Test {
 protected:
  ManualClock clock_;
  CopyThrottle pace_{clock_};
};

TEST_F(CopyThrottleTest, WithoutClientsNothingIsHeldBack) {
  for (int i = 0; i < 3; ++i) EXPECT_EQ(pace_.Take(1u << 30, 1), Duration::zero());
}

TEST_F(CopyThrottleTest, WithAClientWhatWasTakenIsPaidForByTheNext) {
  pace_.NoteClient();
  EXPECT_EQ(pace_.Take(100, 100), 0s);
  EXPECT_EQ(pace_.Take(50, 100), 1s);
  EXPECT_EQ(pace_.Take(100, 100), 1500ms);
}

TEST_F(CopyThrottleTest, TimeThatGoesByIsWorked) {
  pace_.NoteClient();
  EXPECT_EQ(pace_.Take(100, 100), 0s);
  clock_.Advance(400ms);
  EXPECT_EQ(pace_.Take(100, 100), 600ms);
}

TEST_F(CopyThrottleTest, IdleTimeIsNotSavedUp) {
  pace_.NoteClient();
  EXPECT_EQ(pace_.Take(100, 100), 0s);
  clock_.Advance(1h);
  pace_.NoteClient();
  EXPECT_EQ(pace_.Take(100, 100), 0s);
  EXPECT_EQ(pace_.Take(100, 100), 1s);
}

TEST_F(CopyThrottleTest, ZeroIsTheDefaultRate) {
  pace_.NoteClient();
  EXPECT_EQ(pace_.Take(CopyThrottle::kDefaultBytesPerSecond, 0), 0s);
  EXPECT_EQ(pace_.Take(1, 0), 1s);
}

TEST_F(CopyThrottleTest, PiecesAreFreeWithoutClients) {
  EXPECT_EQ(pace_.ChargeSending(1u << 20, 10ms, 1), 0s);
  EXPECT_EQ(pace_.ChargeReceiving(1u << 20, 10ms, 0), 0s);
}

TEST_F(CopyThrottleTest, AllLanesShareTheTimeOfEachDirection) {
  pace_.NoteClient();
  EXPECT_EQ(pace_.ChargeSending(1u << 20, 10ms, 0), 10ms);
  EXPECT_EQ(pace_.ChargeSending(1u << 20, 30ms, 0), 40ms);
  EXPECT_EQ(pace_.ChargeReceiving(1u << 20, 10ms, 0), 10ms);
  EXPECT_EQ(pace_.ChargeReceiving(1u << 20, 10ms, 0), 20ms);
}

TEST_F(CopyThrottleTest, AnOperatorsRateReplacesTheCostAndLimitsOnlyWhatIsSent) {
  pace_.NoteClient();
  EXPECT_EQ(pace_.ChargeSending(1u << 20, 10ms, 1u << 19), 2s);
  EXPECT_EQ(pace_.ChargeReceiving(1u << 20, 10ms, 1u << 19), 0s);
}

TEST_F(CopyThrottleTest, NoCostFromOutsideHoldsADiskBelowTheLeastRate) {
  pace_.NoteClient();
  EXPECT_EQ(pace_.ChargeSending(CopyCost::kLeastBytesPerSecond, 24h, 0), 1s);
  EXPECT_EQ(pace_.ChargeReceiving(CopyCost::kLeastBytesPerSecond, 24h, 0), 1s);
}

TEST_F(CopyThrottleTest, AClientLingersForASecond) {
  pace_.NoteClient();
  EXPECT_EQ(pace_.Take(10000, 100), 0s);
  clock_.Advance(CopyThrottle::kClientsLinger);
  EXPECT_EQ(pace_.Take(1, 100), 99s);
  clock_.Advance(1ns);
  EXPECT_EQ(pace_.Take(1, 100), 0s);
}

}  // namespace
}  // namespace cairn
