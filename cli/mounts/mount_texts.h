// What has a mount made at every boot: a line of fstab(5), or a unit of systemd. Pure.
#pragma once

#include <string>
#include <string_view>

namespace cairn {

struct MountDescription {
  std::string source;       // as cairn-fuse takes it
  std::string mount_point;  // absolute
  std::string options;      // the words after -o, each escaped
};

// Ends in a newline. The machine starts also while the cluster does not answer.
std::string FstabLine(const MountDescription& mount);

// systemd finds a mount's unit by its name: "mnt-data.mount" for /mnt/data.
std::string MountUnitName(std::string_view mount_point);
// The file of that name, its place in the first line.
std::string MountUnit(const MountDescription& mount);

}  // namespace cairn
