#include "monitoring/latency_histogram.h"

#include <gtest/gtest.h>

namespace cairn {
namespace {

TEST(LatencyHistogramTest, AnEmptyHistogramReportsZero) {
  EXPECT_EQ(LatencyHistogram().Percentile(0.99), Duration::zero());
}

TEST(LatencyHistogramTest, APercentileIsAtMostAQuarterTooHigh) {
  for (Duration time(4000); time < std::chrono::minutes(2); time += time / 7) {
    LatencyHistogram histogram;
    histogram.Add(time);
    histogram.Add(std::chrono::hours(1));
    EXPECT_GE(histogram.Percentile(0.5), time);
    EXPECT_LE(histogram.Percentile(0.5), time + time / 4);
    EXPECT_EQ(histogram.Percentile(0.99), std::chrono::hours(1));
  }
}

TEST(LatencyHistogramTest, MergingKeepsAllSamples) {
  LatencyHistogram first;
  LatencyHistogram second;
  first.Add(std::chrono::seconds(-1));
  second.Add(std::chrono::seconds(3));
  first.Merge(second);
  EXPECT_EQ(first.count(), 2U);
  EXPECT_EQ(first.total(), std::chrono::seconds(3));
  EXPECT_EQ(first.Percentile(1), std::chrono::seconds(3));
}

}  // namespace
}  // namespace cairn
