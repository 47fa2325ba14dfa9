// Tells whether a file system has stayed mounted. Its page cache ends when it is unmounted, so the
// boot id alone does not show that unsynced writes are still there.
#pragma once

#include <cstdint>
#include <string>

namespace cairn {

// Returns a word for the file system that holds `directory`. Within one boot, the same word proves
// that it was mounted all the time in between. Bind mounts and new mount namespaces do not change
// the word. It is empty if nothing can prove that.
std::string MountId(const std::string& directory);

inline constexpr uint32_t kDepthOfSystemDisk = 1000;

// Counts the names on the way from the root of its file system to `directory`, plus one. So the
// root of a disk has 1, and its bare mount point has more. A subvolume or a bind mount may
// begin deep in its disk, so the file system of "/" counts kDepthOfSystemDisk more. Returns 0 if
// the depth is not known.
uint32_t DepthInFileSystem(const std::string& directory);

}  // namespace cairn
