// The placement groups that hold the chunks of a file.
#pragma once

#include <algorithm>
#include <optional>

#include "cairn/v1/records.pb.h"
#include "namespace/runs.h"
#include "rpc/pool_layout.h"

namespace cairn {

// Returns the first such group that `is_wanted`. The chunks go round the groups or sets, so a long
// run takes only one look at each.
template <typename Predicate>
std::optional<PgId> FindGroupOfChunks(const v1::Pool* pool, const v1::Layout& layout,
                                      const ChunkRuns& runs, const Predicate& is_wanted) {
  const GroupRange range = pool == nullptr ? GroupRange() : GroupsOf(*pool, layout.generation());
  for (const v1::ChunkRun& run : runs) {
    for (uint64_t i = 0; i < std::min<uint64_t>(run.count(), range.count); ++i) {
      const std::optional<ChunkGroups> groups = LocateGroups(pool, layout, run.first() + i);
      for (uint32_t part = 0; groups && part < groups->count(); ++part) {
        if (is_wanted(groups->Of(part))) return groups->Of(part);
      }
    }
  }
  return std::nullopt;
}

}  // namespace cairn
