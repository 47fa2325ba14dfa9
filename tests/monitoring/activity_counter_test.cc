#include "monitoring/activity_counter.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace cairn {
namespace {

class ActivityCounterTest : public ::testing::Test {
 protected:
  v1::ActivityReport ReportAfter(Duration time) {
    clock_.Advance(time);
    return counter_.Report();
  }

  ManualClock clock_;
  ActivityCounter counter_{clock_};
};

TEST_F(ActivityCounterTest, AReportGivesTheRatesOfItsIntervalAndTotalsGoOn) {
  counter_.Count(InodeId(7), 100, 0);
  counter_.Count(InodeId(7), 0, 50);
  const v1::ActivityReport report = ReportAfter(std::chrono::seconds(2));
  v1::ActivityRates rates;
  AddRates(report.recent(), report.interval_ms(), rates);
  EXPECT_EQ(rates.operations_per_second(), 1);
  EXPECT_EQ(rates.read_bytes_per_second(), 50);
  EXPECT_EQ(rates.written_bytes_per_second(), 25);

  const v1::ActivityReport next = ReportAfter(std::chrono::seconds(1));
  EXPECT_EQ(next.recent().operations(), 0u);
  EXPECT_EQ(next.inodes_size(), 0);
  EXPECT_EQ(next.total().read_bytes(), 100u);
}

TEST_F(ActivityCounterTest, AnEarlyReportRepeatsTheLastIntervalAndLosesNothing) {
  counter_.Count(InodeId(), 1, 0);
  ASSERT_EQ(ReportAfter(std::chrono::seconds(1)).recent().read_bytes(), 1u);
  counter_.Count(InodeId(), 20, 0);
  EXPECT_EQ(ReportAfter(std::chrono::milliseconds(500)).recent().read_bytes(), 1u);
  EXPECT_EQ(ReportAfter(std::chrono::milliseconds(500)).recent().read_bytes(), 20u);
}

TEST_F(ActivityCounterTest, OfManyInodesTheBusiestAreNamedAndAllAreCounted) {
  for (uint64_t inode = 1; inode <= 2000; ++inode) counter_.Count(InodeId(inode), 0, 0);
  counter_.Count(InodeId(1234), 0, 1 << 20);
  const v1::ActivityReport report = ReportAfter(std::chrono::seconds(1));
  EXPECT_EQ(report.recent().operations(), 2001u);
  EXPECT_EQ(report.inodes_size(), kMaxReportedInodes);
  EXPECT_TRUE(std::any_of(report.inodes().begin(), report.inodes().end(),
                          [](const auto& each) { return each.inode() == 1234; }));
}

TEST_F(ActivityCounterTest, LatencyCoversOneInterval) {
  EXPECT_TRUE(LatencyOf(counter_.Report()).has_value());
  counter_.CountLatency(std::chrono::milliseconds(1));
  counter_.CountLatency(std::chrono::milliseconds(9));
  const v1::ActivityReport report = ReportAfter(std::chrono::seconds(1));
  EXPECT_EQ(report.mean_latency_us(), 5000u);
  EXPECT_EQ(report.p99_latency_us(), 9000u);
  EXPECT_EQ(ReportAfter(std::chrono::seconds(1)).timed_calls(), 0u);
}

}  // namespace
}  // namespace cairn
