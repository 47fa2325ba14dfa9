// Asks the kernel whether a directory lies on a spinning disk.
#pragma once

#include <string>

namespace cairn {

// Returns "hdd" or "ssd", or "" for a file system without a block device, such as ZFS or tmpfs.
std::string DetectDiskClass(const std::string& directory);

// The same for the directory of a disk or a partition in sysfs.
std::string ClassOfSysfsDevice(const std::string& device);

}  // namespace cairn
