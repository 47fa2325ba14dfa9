#include "client/chunks/send_window.h"

#include <gtest/gtest.h>

#include <vector>

namespace cairn::client {
namespace {

using namespace std::chrono_literals;

class SendWindowTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kMib = 1U << 20;

  // The mounts share a bottleneck, which serves them in proportion to their windows.
  void Share(const std::vector<SendWindow*>& mounts, uint64_t bytes_per_second, Duration time) {
    for (SendWindow* mount : mounts) mount->meter().Resume(now_);
    for (const BootTime end = now_ + time; now_ < end;) {
      now_ = now_ + 100ms;
      uint64_t total = 0;
      for (const SendWindow* mount : mounts) total += mount->MountBytes();
      for (SendWindow* mount : mounts) {
        mount->meter().Add(bytes_per_second / 10 * mount->MountBytes() / total, now_, true);
      }
    }
  }

  BootTime now_;
  SendWindow window_{std::nullopt};
};

TEST_F(SendWindowTest, AShortBurstDoesNotLookLikeAFastLink) {
  window_.meter().Add(128U << 10, {1ms}, true);
  EXPECT_EQ(window_.DirtyBytes(), SendWindow::kMinDirtyBytes);
  EXPECT_LE(window_.MountBytes(), 256U << 10);
}

TEST_F(SendWindowTest, FramesStaySmallWhileAHopTakesMilliseconds) {
  Share({&window_}, 40 * kMib, 10s);
  EXPECT_EQ(window_.ForLane({}).frame_bytes, 256U << 10);
}

TEST_F(SendWindowTest, TheLimitsFollowALinkThatSlowsDown) {
  Share({&window_}, 1000 * kMib, 10s);
  EXPECT_EQ(window_.ForLane({}).frame_bytes, kMib);
  EXPECT_GT(window_.MountBytes(), 32 * kMib);
  Share({&window_}, kMib, 15s);
  EXPECT_LE(window_.ForLane({}).frame_bytes, 64U << 10);
  EXPECT_LT(window_.MountBytes(), kMib);
  EXPECT_LT(window_.DirtyBytes(), 4 * kMib);
  Share({&window_}, 36U << 10, 15s);
  EXPECT_LT(window_.MountBytes(), 20U << 10);
}

TEST_F(SendWindowTest, LightUseKeepsTheLimits) {
  Share({&window_}, 10 * kMib, 10s);
  const uint64_t before = window_.DirtyBytes();
  window_.meter().Add(4096, now_ + 1s, /*is_saturated=*/false);
  EXPECT_EQ(window_.DirtyBytes(), before);
}

TEST_F(SendWindowTest, ALatecomerGetsAnEqualShare) {
  for (const uint64_t rate : {kMib, 30 * kMib, 1000 * kMib}) {
    SendWindow late(std::nullopt);
    Share({&window_}, rate, 10s);
    Share({&window_, &late}, rate, 20s);
    EXPECT_GT(late.meter().bytes_per_second(), rate * 4 / 10) << rate;
  }
}

TEST_F(SendWindowTest, AMountAboveTheFairRateYieldsAndOneBelowItSendsMore) {
  Share({&window_}, 10 * kMib, 10s);
  const auto window_at = [&](uint64_t fair_rate) {
    for (int i = 0; i < 100; ++i) window_.NoteFairRate(fair_rate);
    return window_.MountBytes();
  };
  const uint64_t alone = window_at(0);
  EXPECT_LT(window_at(5 * kMib), alone / 3);
  EXPECT_GT(window_at(20 * kMib), alone * 3 / 2);
  EXPECT_EQ(window_at(19 * kMib / 2), alone);
  EXPECT_GE(window_at(1), window_.meter().BytesIn(15ms));
  EXPECT_LT(window_at(UINT64_MAX), alone * 5);
}

TEST_F(SendWindowTest, OnlyASettledMountThatWaitsForServersCompetes) {
  for (int i = 0; i < 10; ++i) window_.NoteLatency(300ms, /*service_us=*/200'000);
  EXPECT_FALSE(window_.IsCompeting());
  Share({&window_}, kMib, 2s);
  EXPECT_TRUE(window_.IsCompeting());
  for (int i = 0; i < 10; ++i) window_.NoteLatency(300ms, /*service_us=*/20'000);
  EXPECT_FALSE(window_.IsCompeting());
}

TEST_F(SendWindowTest, OnSlowLinksTheSlowestMountHasMoreFramesThanTheOthers) {
  Share({&window_}, 64U << 10, 10s);
  const auto lane_at = [&](uint64_t fair_rate) {
    for (int i = 0; i < 100; ++i) {
      window_.NoteLatency(500ms, /*service_us=*/400'000);
      window_.NoteFairRate(fair_rate);
    }
    return window_.LaneBytes();
  };
  EXPECT_GT(lane_at(76U << 10), 2 * SendWindow::kChainedFrameBytes);
  EXPECT_EQ(lane_at(40U << 10), SendWindow::kChainedFrameBytes);
}

TEST_F(SendWindowTest, ALongLinkGetsMoreThanItsRoundTripHolds) {
  window_.NoteRoundTrip(200ms);
  Share({&window_}, 100 * kMib, 10s);
  EXPECT_GT(window_.MountBytes(), 30 * kMib);
}

TEST_F(SendWindowTest, ASingleHostAndTheMountOptionFixTheWindowOfALane) {
  window_.SetSingleHost(true);
  SendWindow fixed(4 * kMib);
  Share({&window_, &fixed}, kMib, 10s);
  EXPECT_EQ(window_.ForLane({}).bytes, 8 * kMib);
  EXPECT_EQ(window_.ForLane({ServerId(1), PgId(7)}).lane, WriteLane(ServerId(1), PgId()));
  EXPECT_EQ(fixed.ForLane({}).bytes, 4 * kMib);
  EXPECT_GE(fixed.MountBytes(), 4 * kMib);
}

}  // namespace
}  // namespace cairn::client
