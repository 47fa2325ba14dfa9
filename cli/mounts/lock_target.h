// The file that the verbs about locks act on: by a path below a mount, or by its inode, for it may
// have no name any more.
#pragma once

#include <cstdint>
#include <string>

#include "cli/verb.h"

namespace cairn {

struct LockTarget {
  ClusterOptions cluster;
  std::string path;
  uint64_t inode = 0;  // 0: none is named
};

void AddLockedFile(CLI::App& verb, LockTarget& target);
// Fills in the inode, and the cluster if only the path tells it.
Status FindLockedFile(LockTarget& target);

}  // namespace cairn
