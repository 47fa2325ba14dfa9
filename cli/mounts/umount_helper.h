// umount(8) calls /sbin/umount.fuse.cairn, a link to `cairn`, for a mount of ours: so it waits
// until the mount has written back, also when the machine shuts down.
#pragma once

#include <string>
#include <vector>

namespace cairn {

// `arguments` are MOUNTPOINT [-flnrv] [-N NAMESPACE] [-t TYPE], as umount(8) passes them.

// What umount(8) is to do itself: with -f nothing is waited for, and into another mount namespace
// (-N) it goes without needing anything of ours there.
bool IsForUmount8(const std::vector<std::string>& arguments);
// Becomes umount(8), which then calls no helper. Returns only if it cannot be had.
void RunUmount8(std::vector<std::string> arguments);

// The same as arguments of `cairn`.
std::vector<std::string> FromUmount8(const std::vector<std::string>& arguments);

}  // namespace cairn
