// What a mount is asked by ioctl(2) from another cairn-fuse. common/mount_request.h has the rest.
#pragma once

#include <sys/ioctl.h>

namespace cairn::fuse {

// The mount is to commit every change of names and attributes before its call returns. A remount
// with `sync` or `dirsync` asks for that, because the kernel does not tell the mount.
inline constexpr unsigned kDurableNamesRequest = _IO(0xCA, 0x42);

}  // namespace cairn::fuse
