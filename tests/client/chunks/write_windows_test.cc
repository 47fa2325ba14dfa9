#include "client/chunks/write_windows.h"

#include <gtest/gtest.h>

#include "client/window.h"

namespace cairn::client {
namespace {

class WriteWindowsTest : public ::testing::Test {
 protected:
  static constexpr ServerId kPrimary{1};
  static constexpr uint64_t kMib = 1U << 20;

  // Keeps the window full on a path of this rate and round trip.
  WriteWindow Settle(double mib_per_second, Duration round_trip) {
    for (int frames = 0; frames < 100; ++frames) {
      const WriteWindow window = windows_.Of({kPrimary, PgId()}, Distance::kFar);
      const uint64_t in_flight = frames == 0 ? window.frame_bytes : window.bytes;
      const std::chrono::duration<double> queued(static_cast<double>(in_flight) / kMib /
                                                 mib_per_second);
      windows_.NoteAcknowledged(kPrimary, in_flight,
                                std::max(round_trip, std::chrono::ceil<Duration>(queued)));
    }
    return windows_.Of({kPrimary, PgId()}, Distance::kFar);
  }

  WriteWindows windows_{std::nullopt};
};

TEST_F(WriteWindowsTest, ASlowLinkGetsSmallFramesAndAShortQueue) {
  const WriteWindow window = Settle(23, std::chrono::milliseconds(30));
  EXPECT_LT(window.bytes, 3 * kMib);
  EXPECT_EQ(window.frame_bytes, WriteWindows::kMinFrameBytes);
}

TEST_F(WriteWindowsTest, AFastLinkGetsWholeFrames) {
  const WriteWindow window = Settle(1000, std::chrono::milliseconds(2));
  EXPECT_GT(window.bytes, WriteWindows::kMaxBytes - kMib);
  EXPECT_LE(window.bytes, WriteWindows::kMaxBytes);
  EXPECT_EQ(window.frame_bytes, kWindowBytes);
}

TEST_F(WriteWindowsTest, ALongLinkGetsMoreThanItsRoundTripHolds) {
  EXPECT_GT(Settle(50, std::chrono::milliseconds(200)).bytes, 10 * kMib);
}

TEST_F(WriteWindowsTest, TheWindowShrinksWhenTheDiskSlowsDownAndOthersKeepTheirs) {
  Settle(1000, std::chrono::milliseconds(2));
  windows_.NoteAcknowledged(ServerId(2), kMib, std::chrono::milliseconds(1));
  EXPECT_EQ(Settle(1, std::chrono::milliseconds(2)).bytes, WriteWindows::kMinBytes);
  EXPECT_GT(windows_.Of({ServerId(2), PgId()}, Distance::kFar).bytes, 8 * kMib);
}

TEST_F(WriteWindowsTest, TheGroupsOfAPrimaryShareAWindowOnlyOnTheOwnHost) {
  const auto lane_of = [this](uint32_t group, Distance distance) {
    return windows_.Of({kPrimary, PgId(group)}, distance).lane;
  };
  EXPECT_FALSE(lane_of(1, Distance::kFar) == lane_of(2, Distance::kFar));
  EXPECT_TRUE(lane_of(1, Distance::kOwnHost) == lane_of(2, Distance::kOwnHost));
}

TEST_F(WriteWindowsTest, TheOwnHostAndAFixedWindowIgnoreWhatIsMeasured) {
  Settle(1, std::chrono::milliseconds(2));
  EXPECT_EQ(windows_.Of({kPrimary, PgId()}, Distance::kOwnHost).frame_bytes, kWindowBytes);
  WriteWindows fixed(4 * kMib);
  fixed.NoteAcknowledged(kPrimary, kMib, std::chrono::seconds(1));
  EXPECT_EQ(fixed.Of({kPrimary, PgId()}, Distance::kFar).bytes, 4 * kMib);
}

}  // namespace
}  // namespace cairn::client
