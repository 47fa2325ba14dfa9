// The table of pools that `cairn status` and `cairn pool ls` print.
#pragma once

#include <string>

#include "cairn/v1/admin.pb.h"
#include "cli/output/output.h"
#include "rpc/pool_layout.h"

namespace cairn {

// When a cluster grows, new files get a new generation of groups. Older files stay in theirs.
inline uint64_t CountGroupsOfPool(const v1::Pool& pool) {
  uint64_t groups = pool.group_count();
  for (const v1::PoolGeneration& earlier : pool.earlier()) groups += earlier.group_count();
  return groups;
}

inline Table PoolTable(const v1::GetStatusResponse& status) {
  Table table({"POOL", "COPIES", "MIN ACTIVE", "CHUNK SIZE", "GROUPS", "CLASS", "CODE"});
  for (const auto& pool : status.pools()) {
    const bool is_coded = GeometryOf(pool.code()).is_coded();
    table.Add({std::to_string(pool.id()), is_coded ? "-" : std::to_string(pool.copies()),
               std::to_string(pool.min_active()), FormatBytes(pool.chunk_size()),
               std::to_string(CountGroupsOfPool(pool)),
               pool.has_disk_class() ? pool.disk_class() : "any",
               is_coded ? CodeName(pool.code()) : "-"});
  }
  return table;
}

}  // namespace cairn
