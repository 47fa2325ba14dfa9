// The constants of the host that travel in requests or are stored. Most are the same on all common
// architectures of Linux, which the assertions check. The flags of open(2) that differ are
// translated, so that mounts and metaservers of different architectures agree (rule M7).
#pragma once

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include <cstdint>
#include <cstdio>

#include "permissions/access.h"

namespace cairn {

// NOLINTBEGIN(misc-redundant-expression)
static_assert(O_RDONLY == 0 && O_WRONLY == 1 && O_RDWR == 2 && O_ACCMODE == 3);
static_assert(O_EXCL == 0200 && O_TRUNC == 01000);
static_assert(RENAME_NOREPLACE == 1 && RENAME_EXCHANGE == 2);
static_assert(XATTR_CREATE == 1 && XATTR_REPLACE == 2);
static_assert(S_IFMT == 0170000 && S_IFSOCK == 0140000 && S_IFLNK == 0120000 &&
              S_IFREG == 0100000 && S_IFBLK == 060000 && S_IFDIR == 040000 && S_IFCHR == 020000 &&
              S_IFIFO == 010000);
// NOLINTEND(misc-redundant-expression)

// The bit of O_TMPFILE that is the same everywhere. Its other bit is O_DIRECTORY.
inline constexpr uint32_t kOpenUnnamed = 020000000;
static_assert((O_TMPFILE & ~O_DIRECTORY) == kOpenUnnamed);

// Returns the flags of open(2) as a request carries them, without those that no server reads.
constexpr uint32_t RequestFlagsOf(int open_flags) {
  // Metaservers before 0.3 also look for the O_DIRECTORY of their own architecture.
  constexpr uint32_t kDirectoryOnX86AndArm = 0200000 | 040000;
  const auto flags = static_cast<uint32_t>(open_flags);
  const uint32_t shared = flags & (O_ACCMODE | O_EXCL | O_TRUNC | kOpenToExecute | kOpenUnnamed);
  return (flags & kOpenUnnamed) != 0 ? shared | kDirectoryOnX86AndArm : shared;
}

}  // namespace cairn
