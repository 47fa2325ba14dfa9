// Tells whether a file system has stayed mounted. Its page cache ends when it is unmounted, so the
// boot id alone does not show that unsynced writes are still there.
#pragma once

#include <string>

namespace cairn {

// Returns a word for the file system that holds `directory`. Within one boot, the same word proves
// that it was mounted all the time in between. Bind mounts and new mount namespaces do not change
// the word. It is empty if nothing can prove that.
std::string MountId(const std::string& directory);

}  // namespace cairn
