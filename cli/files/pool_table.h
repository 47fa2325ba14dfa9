// The table of pools that `cairn status` and `cairn pool ls` print.
#pragma once

#include <string>

#include "cairn/v1/admin.pb.h"
#include "cli/output/output.h"

namespace cairn {

inline Table PoolTable(const v1::GetStatusResponse& status) {
  Table table({"POOL", "COPIES", "MIN ACTIVE", "CHUNK SIZE", "GROUPS"});
  for (const auto& pool : status.pools()) {
    table.Add({std::to_string(pool.id()), std::to_string(pool.copies()),
               std::to_string(pool.min_active()), FormatBytes(pool.chunk_size()),
               std::to_string(pool.group_count())});
  }
  return table;
}

}  // namespace cairn
