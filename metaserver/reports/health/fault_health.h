// Health items for data directories that are damaged, went back in time or exist twice
// (decision 0027). Pure.
#pragma once

#include <optional>
#include <vector>

#include "metaserver/reports/health/health.h"

namespace cairn {

// Returns META_OUTDATED if a disk has seen newer metadata than `map`.
std::optional<v1::HealthItem> DiagnoseOutdatedMetadata(const MapSnapshot& map,
                                                       const ServersHealth& servers);

// Adds DISK_DAMAGED, DISK_OUTDATED and DISK_CLONED.
void DiagnoseDiskFaults(const MapSnapshot& map, const ServersHealth& servers,
                        std::vector<v1::HealthItem>& items);

}  // namespace cairn
