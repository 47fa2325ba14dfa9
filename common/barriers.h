// Barriers are the inodes on which other mounts lie for a caller. No path of a command may lead to
// one (decision 0061).
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "common/printable.h"
#include "common/status.h"

namespace cairn {

// The caller's mounts are unknown, so one may lie on any subdirectory.
inline constexpr uint64_t kUnknownBarriers = 0;

bool HasUnknownBarriers(const auto& barriers) {
  return std::ranges::find(barriers, kUnknownBarriers) != barriers.end();
}

inline Status UnknownMountsError(std::string_view path) {
  return Status::Error(ErrorCode::kCrossDevice,
                       "{}: cairn-fuse cannot see the mounts of this process, so a command must "
                       "stay within one directory",
                       path.empty() ? "." : Printable(path));
}

}  // namespace cairn
