// The placement groups that hold the chunks of a file.
#pragma once

#include <optional>

#include "metaserver/placement/file_groups.h"
#include "metaserver/runtime/map_cache.h"

namespace cairn {

template <typename Predicate>
std::optional<PgId> FindGroupOfFile(const MapSnapshot& map, const v1::FileMap& file,
                                    const Predicate& is_wanted) {
  return FindGroupOfFile(map.FindPool(PoolId(file.layout().pool())), file, is_wanted);
}

}  // namespace cairn
