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

TEST_F(CopyThrottleTest, SmallReadsThatSeekTakeAQuarterOfTheDisksTime) {
  pace_.NoteClient();
  EXPECT_EQ(pace_.Take(4096, 0, 10ms), 0s);
  EXPECT_EQ(pace_.Take(4096, 0, 1min), 40ms);
  EXPECT_EQ(pace_.Take(4096, 1u << 30, 10ms), 240ms) << "one that has stalled counts as slow";
  EXPECT_EQ(pace_.Take(4096, 0), 280ms) << "the operator's rate does not change that";
}

TEST_F(CopyThrottleTest, TheScrubWaitsForABackfillButNotTheOtherWayRound) {
  pace_.NoteClient();
  EXPECT_EQ(pace_.ChargeSending(100, 0s, 100), 1s);
  EXPECT_EQ(pace_.Take(6400, 100), 1s);
  EXPECT_EQ(pace_.ChargeSending(100, 0s, 100), 2s);
}

}  // namespace
}  // namespace cairn
