// Finds what the removal of a snapshot would free, a page at a time. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "metaserver/leader/reclaim/fold_round.h"

namespace cairn {

struct RemovalPage {
  uint64_t files = 0;              // So many saved files would go,
  uint64_t inline_bytes = 0;       // and they hold these bytes in their rows.
  std::vector<LayerFold> removed;  // All blocks of these layers would go,
  std::vector<LayerFold> folded;   // and the hidden ones of these.
  std::string cursor;              // It is empty on the last page.
};

// Only rows that are listed under the snapshot can go, because a newer one holds all others.
Result<RemovalPage> PlanSnapshotRemoval(const ReadView& view, const v1::SnapshotRow& snapshot,
                                        std::string_view cursor, size_t most_rows = 500);

}  // namespace cairn
