// The placement groups that hold the chunks of a file.
#pragma once

#include <algorithm>
#include <optional>

#include "cairn/v1/records.pb.h"
#include "namespace/locate.h"

namespace cairn {

// Returns the first such group that `is_wanted`.
template <typename Predicate>
std::optional<PgId> FindGroupOfFile(const v1::Pool* pool, const v1::FileMap& file,
                                    const Predicate& is_wanted) {
  const v1::Layout& layout = file.layout();
  const GroupRange groups = pool == nullptr ? GroupRange() : GroupsOf(*pool, layout.generation());
  for (const v1::ChunkRun& run : file.runs()) {
    for (uint64_t i = 0; i < std::min<uint64_t>(run.count(), groups.count); ++i) {
      const PgId group = LocateChunk(groups, layout.seed(), run.first() + i);
      if (is_wanted(group)) return group;
    }
  }
  return std::nullopt;
}

}  // namespace cairn
