#include "metaserver/leader/trash/purge_threshold.h"

#include <gtest/gtest.h>

#include "metaserver/leader/trash/capacity_peak.h"

namespace cairn::testing {
namespace {

class PurgeThresholdTest : public ::testing::Test {
 protected:
  void SampleAfter(int minutes, double free, double in_trash) {
    clock_.Advance(std::chrono::minutes(minutes));
    threshold_.AddSample(clock_.Now(), free, in_trash);
  }
  double Healthy() const { return threshold_.RequiredFree(clock_.Now(), false); }
  double Degraded() const { return threshold_.RequiredFree(clock_.Now(), true); }

  ManualClock clock_;
  PurgeThreshold threshold_;
};

TEST_F(PurgeThresholdTest, ARemovalRaisesItAfterAnHourOrAfterTenMinutesForRepairs) {
  SampleAfter(0, 0.14, 0);
  SampleAfter(10, 0.14, 0.36);
  EXPECT_DOUBLE_EQ(Healthy(), 0.07);
  EXPECT_DOUBLE_EQ(Degraded(), 0.126);
  SampleAfter(1, 0.14, 0.36);
  EXPECT_DOUBLE_EQ(Healthy(), 0.07);
  EXPECT_DOUBLE_EQ(Degraded(), 0.45);
  SampleAfter(50, 0.14, 0.36);
  EXPECT_DOUBLE_EQ(Healthy(), 0.25);
}

TEST_F(PurgeThresholdTest, AGrowingTrashDoesNotLowerIt) {
  SampleAfter(0, 0.2, 0);
  SampleAfter(1, 0.05, 0.15);
  EXPECT_DOUBLE_EQ(Healthy(), 0.1);
}

TEST_F(PurgeThresholdTest, ANewLeaderSparesTheTrashThatItFinds) {
  SampleAfter(0, 0.14, 0.36);
  SampleAfter(1, 0.14, 0.36);
  EXPECT_DOUBLE_EQ(Healthy(), 0.07);
}

TEST_F(PurgeThresholdTest, ANewLeaderGoesOnFromTheRecordedPeak) {
  threshold_.Inherit({clock_.Now(), 0.2});
  SampleAfter(30, 0.1, 0.105);
  const BootTime nearly_as_full = clock_.Now();
  SampleAfter(1, 0.1, 0.7);
  EXPECT_DOUBLE_EQ(Healthy(), 0.1);
  EXPECT_EQ(threshold_.Peak().time, nearly_as_full);
}

TEST_F(PurgeThresholdTest, AVaryingCapacityOnlyDelaysAPurge) {
  CapacityPeak peak;
  for (int second = 0; second < 40; second += 2) {
    peak.LastingPartOf(clock_.Now(), 1000, 5);
    EXPECT_EQ(peak.LastingPartOf(clock_.Now(), 900, 80), second <= 30 ? 0 : 80);
    clock_.Advance(std::chrono::seconds(2));
  }
}

}  // namespace
}  // namespace cairn::testing
