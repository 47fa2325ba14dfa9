// What a step of a job may assume about the mounts. `job_proposer.h` fills it in. Pure.
#pragma once

#include <algorithm>

#include "cairn/v1/command.pb.h"

namespace cairn {

// The leader's trial run has no list, and may change anything.
inline bool IsRecalled(const v1::Command& command, uint64_t inode) {
  const auto& recalled = command.recalled();
  return recalled.empty() || std::binary_search(recalled.begin(), recalled.end(), inode);
}

inline bool MayBeOpen(const v1::Command& command, uint64_t file) {
  const auto& unopened = command.tree_job().unopened();
  return !std::binary_search(unopened.begin(), unopened.end(), file);
}

}  // namespace cairn
