#include "chunkserver/device_class.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "tests/common/temporary_directory.h"

namespace cairn {
namespace {

TEST(DeviceClassTest, APartitionHasTheClassOfItsDisk) {
  const TemporaryDirectory sysfs;
  const std::string disk = sysfs.path() + "/sda";
  std::filesystem::create_directories(disk + "/queue");
  std::filesystem::create_directories(disk + "/sda1");
  std::filesystem::create_directory_symlink("sda/sda1", sysfs.path() + "/8:1");
  EXPECT_EQ(ClassOfSysfsDevice(disk), "");
  for (const auto& [flag, name] : {std::pair("1\n", "hdd"), std::pair("0\n", "ssd")}) {
    std::ofstream(disk + "/queue/rotational") << flag;
    EXPECT_EQ(ClassOfSysfsDevice(disk), name);
    EXPECT_EQ(ClassOfSysfsDevice(sysfs.path() + "/8:1"), name);
  }
}

TEST(DeviceClassTest, AFileSystemWithoutADeviceHasNoClass) {
  EXPECT_EQ(DetectDiskClass("/proc"), "");
  EXPECT_EQ(DetectDiskClass("/no/such/directory"), "");
}

}  // namespace
}  // namespace cairn
