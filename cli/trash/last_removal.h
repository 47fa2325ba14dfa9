// Finds what was removed together from a tree that still exists, as by `rm -rf dir/*`. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cairn/v1/trash.pb.h"

namespace cairn {

struct LastRemoval {
  uint64_t newest_id = 0;  // It is 0 if nothing was removed.
  uint64_t since_ms = 0;
  std::optional<uint32_t> remover;
  std::set<std::string> directories;  // It has taken names out of these. The top is "".
};

// Without a time, it is the newest item with all that the same user has removed before it, up to a
// pause of more than a minute.
LastRemoval FindLastRemoval(std::vector<v1::TrashItem> items, std::optional<uint64_t> since_ms);

}  // namespace cairn
