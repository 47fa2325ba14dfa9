// Retires placement groups that no file, snapshot or trash entry uses: those that were given up,
// which ends LOST, and those of a pool that the operator removes. Both scan all inodes, and block.
#pragma once

#include <functional>

#include "metaserver/leader/disks/server_registry.h"
#include "metaserver/leader/retained/paced_scan.h"

namespace cairn {

bool HasLostGroups(const MapSnapshot& map);
Status RetireUnusedLostGroups(const ScanParts& parts, const std::function<bool()>& is_wanted);

// kNotEmpty names a file or a directory that uses the pool.
Status RemovePool(const ScanParts& parts, const ServerRegistry& registry, PoolId pool,
                  const std::function<bool()>& is_wanted);

}  // namespace cairn
