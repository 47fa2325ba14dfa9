// The placement groups that hold the chunks of a file.
#pragma once

#include <optional>

#include "metaserver/placement/file_groups.h"
#include "metaserver/runtime/map_cache.h"

namespace cairn {

// Looks only at the pool in which the file is written.
template <typename Predicate>
std::optional<PgId> FindGroupOfFile(const MapSnapshot& map, const v1::FileMap& file,
                                    const Predicate& is_wanted) {
  return FindGroupOfChunks(map.FindPool(PoolId(file.layout().pool())), file.layout(), file.runs(),
                           is_wanted);
}

}  // namespace cairn
