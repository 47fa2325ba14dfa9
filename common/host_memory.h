// How much memory this process may use. The default sizes of caches follow from it.
#pragma once

#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <string>

namespace cairn {

// Returns the size of the host's memory, or the lowest limit of this process's control groups of
// version 2 if that is less.
inline uint64_t HostMemoryBytes() {
  uint64_t bytes =
      static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES)) * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
  std::ifstream groups("/proc/self/cgroup");
  for (std::string line; std::getline(groups, line);) {
    if (!line.starts_with("0::/")) continue;
    for (std::string group = line.substr(3);; group.resize(group.rfind('/'))) {
      uint64_t limit = 0;  // The file says "max" if there is none.
      if (std::ifstream("/sys/fs/cgroup" + group + "/memory.max") >> limit) {
        bytes = std::min(bytes, limit);
      }
      if (group.empty()) break;
    }
  }
  return bytes;
}

}  // namespace cairn
