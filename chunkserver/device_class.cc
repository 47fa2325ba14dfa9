#include "chunkserver/device_class.h"

#include <fmt/format.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <filesystem>
#include <vector>

#include "common/disk_class.h"
#include "common/mount_table.h"
#include "common/proc_file.h"

namespace cairn {
namespace {

std::string ClassOfDeviceNumber(dev_t device) {
  return ClassOfSysfsDevice(fmt::format("/sys/dev/block/{}:{}", major(device), minor(device)));
}

}  // namespace

// A partition has no queue, and lies in the directory of its disk.
std::string ClassOfSysfsDevice(const std::string& device) {
  for (const char* file : {"/queue/rotational", "/../queue/rotational"}) {
    const std::string flag = ReadProcFile(device + file);
    if (!flag.empty()) return std::string(flag.starts_with('0') ? kSsdClass : kHddClass);
  }
  return "";
}

std::string DetectDiskClass(const std::string& directory) {
  struct stat status{};
  if (::stat(directory.c_str(), &status) != 0) return "";
  if (major(status.st_dev) != 0) return ClassOfDeviceNumber(status.st_dev);
  // btrfs has device numbers of its own, and names one of its disks as the source of the mount.
  std::error_code error;
  const std::vector<MountEntry> mounts = ListMounts();
  const MountEntry* mount = MountOf(mounts, std::filesystem::canonical(directory, error).string());
  const bool has_device = !error && mount != nullptr && mount->source.starts_with("/dev/") &&
                          ::stat(mount->source.c_str(), &status) == 0 && S_ISBLK(status.st_mode);
  return has_device ? ClassOfDeviceNumber(status.st_rdev) : "";
}

}  // namespace cairn
