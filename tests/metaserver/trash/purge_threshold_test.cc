#include "metaserver/trash/purge_threshold.h"

#include <gtest/gtest.h>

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

}  // namespace
}  // namespace cairn::testing
