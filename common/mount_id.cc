#include "common/mount_id.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/btrfs.h>
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/sysmacros.h>

#include <filesystem>
#include <iterator>
#include <sstream>
#include <vector>

#include "common/descriptor.h"
#include "common/mount_table.h"
#include "common/proc_file.h"

namespace cairn {
namespace {

// A driver makes its directory in sysfs when it mounts a file system, and sysfs gives every new
// directory a new inode number.
std::string SysfsMountId(const std::string& driver, const std::string& name) {
  struct stat entry = {};
  const std::string path = fmt::format("/sys/fs/{}/{}", driver, name);
  if (name.empty() || stat(path.c_str(), &entry) != 0) return "";
  return fmt::format("{}-{}", driver, entry.st_ino);
}

// Returns the kernel's name of the block device "MAJOR:MINOR", or nothing.
std::string BlockDeviceName(const std::string& device) {
  std::error_code ignored;
  return std::filesystem::read_symlink("/sys/dev/block/" + device, ignored).filename().string();
}

std::string BtrfsUuid(const std::string& directory) {
  const Descriptor opened(open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  btrfs_ioctl_fs_info_args info = {};
  if (ioctl(opened.get(), BTRFS_IOC_FS_INFO, &info) != 0) return "";
  std::string uuid;
  for (size_t i = 0; i < sizeof(info.fsid); ++i) {
    if (i == 4 || i == 6 || i == 8 || i == 10) uuid += '-';
    uuid += fmt::format("{:02x}", info.fsid[i]);
  }
  return uuid;
}

std::string DriverMountId(const std::string& directory, const std::string& device) {
  struct statfs system = {};
  if (statfs(directory.c_str(), &system) != 0) return "";
  switch (static_cast<uint32_t>(system.f_type)) {
    case EXT4_SUPER_MAGIC:
      return SysfsMountId("ext4", BlockDeviceName(device));
    case XFS_SUPER_MAGIC:
      return SysfsMountId("xfs", BlockDeviceName(device));
    case BTRFS_SUPER_MAGIC:
      return SysfsMountId("btrfs", BtrfsUuid(directory));
    case TMPFS_MAGIC:
      return "tmpfs";  // No file outlives its mount, so neither does a stored copy of this word.
    default:
      return "";
  }
}

// The root of process 1 stays mounted while that process lives. This covers the overlay of a
// container, which hides the file system below it.
std::string InitMountId(const std::string& device) {
  constexpr int kFieldsUpToStartTime = 20;  // They are counted from the end of the process's name.
  const std::vector<MountEntry> mounts = ParseMountInfo(ReadProcFile("/proc/1/mountinfo"));
  const MountEntry* root = MountAt(mounts, "/");
  if (root == nullptr || root->device != device) return "";
  const std::string status = ReadProcFile("/proc/1/stat");
  std::istringstream fields(status.substr(status.rfind(')') + 1));
  std::string field;
  for (int i = 0; i < kFieldsUpToStartTime; ++i) fields >> field;
  return fields ? fmt::format("init-{}-{}", device, field) : "";
}

}  // namespace

std::string MountId(const std::string& directory) {
  struct stat entry = {};
  if (stat(directory.c_str(), &entry) != 0) return "";
  const std::string device = fmt::format("{}:{}", major(entry.st_dev), minor(entry.st_dev));
  const std::string id = DriverMountId(directory, device);
  return id.empty() ? InitMountId(device) : id;
}

uint32_t DepthInFileSystem(const std::string& directory) {
  const auto depth = [](const std::filesystem::path& path) {
    return static_cast<uint32_t>(std::distance(path.begin(), path.end()));
  };
  std::error_code error;
  const std::filesystem::path path = std::filesystem::canonical(directory, error);
  const std::vector<MountEntry> mounts = ListMounts();
  const MountEntry* mount = error ? nullptr : MountOf(mounts, path.string());
  if (mount == nullptr) return 0;
  const MountEntry* system = MountAt(mounts, "/");
  const bool is_on_system = system != nullptr && system->device == mount->device;
  return depth(mount->root) + depth(path) - depth(mount->mount_point) +
         (is_on_system ? kDepthOfSystemDisk : 0);
}

}  // namespace cairn
