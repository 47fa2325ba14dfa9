#include "chunkserver/speed/device_speed.h"

#include <fcntl.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "common/descriptor.h"
#include "tests/common/temporary_directory.h"

namespace cairn {
namespace {

using namespace std::chrono_literals;

// The files are real. The device is said to do `work_per_test_` during each test.
class DeviceSpeedTest : public ::testing::Test {
 protected:
  // Each look at it takes one step.
  class SteppingClock final : public Clock {
   public:
    BootTime Now() const override { return now = now + step; }
    WallTime WallNow() const override { return {}; }
    mutable BootTime now;
    Duration step = 100us;
  };

  void SetUp() override {
    std::ofstream(directory_ / "identity") << "identity";
    const Descriptor direct(open((directory_ / "identity").c_str(), O_RDONLY | O_DIRECT));
    if (!direct.is_open()) GTEST_SKIP() << "this file system has no O_DIRECT";
  }

  TemporaryDirectory directory_;
  SteppingClock clock_;
  uint64_t work_ = 0;
  std::optional<uint64_t> work_per_test_ = 1000;
  DeviceSpeed device_{directory_.path(), clock_, [this]() -> std::optional<uint64_t> {
                        if (!work_per_test_) return std::nullopt;
                        return work_ += *work_per_test_;
                      }};
};

TEST_F(DeviceSpeedTest, TheTotalIsAllThatTheDeviceDidMeanwhile) {
  const v1::Speed reads = device_.MeasureReads().value_or(v1::Speed());
  EXPECT_NEAR(static_cast<double>(reads.total()) / static_cast<double>(reads.test()), 1000.0 / 128,
              0.01);
  const v1::Speed flushes = device_.MeasureFlushes().value_or(v1::Speed());
  EXPECT_NEAR(static_cast<double>(flushes.total()) / static_cast<double>(flushes.test()),
              1000.0 / 8, 0.1);
}

TEST_F(DeviceSpeedTest, ChunksAreReadAndTheirHolesAreNot) {
  std::filesystem::remove(directory_ / "identity");
  std::filesystem::create_directories(directory_ / "chunks/0a");
  const std::string chunk = directory_ / "chunks/0a/1-0";
  std::ofstream(chunk).close();
  std::filesystem::resize_file(chunk, 16 << 20);
  EXPECT_FALSE(device_.MeasureReads().has_value());
  std::fstream(chunk) << "bytes";
  EXPECT_TRUE(device_.MeasureReads().has_value());
}

TEST_F(DeviceSpeedTest, ATestOfASlowDeviceEndsInTime) {
  clock_.step = 50ms;
  const BootTime began = clock_.now;
  EXPECT_LT(device_.MeasureReads().value_or(v1::Speed()).test(), 20u);
  EXPECT_LT(clock_.now - began, 1s);
}

TEST_F(DeviceSpeedTest, ADeviceThatDoesNotCountItsWorkHasNoFigure) {
  work_per_test_ = 0;
  EXPECT_FALSE(device_.MeasureReads().has_value());
  EXPECT_FALSE(device_.MeasureFlushes().has_value());
  work_per_test_.reset();
  EXPECT_FALSE(device_.MeasureReads().has_value());
  EXPECT_EQ(LoadDeviceWork("/proc"), std::nullopt);
}

TEST(DeviceWork, IsOperationsAndOneMoreForEvery128KiB) {
  EXPECT_EQ(ParseDeviceWork("  100 7 512 33   20 5 256 44 0 9 9\n"), 123u);
  EXPECT_EQ(ParseDeviceWork("100 7"), std::nullopt);
}

}  // namespace
}  // namespace cairn
