// Health items for disks that hang, keep leaving (decision 0032) or are slow (decision 0036). Pure.
#pragma once

#include <string>
#include <vector>

#include "metaserver/reports/health/health.h"

namespace cairn {

// "its link carries 1.2 MiB/s, and those of its peers at least 23.0 MiB/s"
std::string SlowFindingText(const v1::SlowFinding& finding);

// Adds DISK_HUNG, SERVER_FLAPPING and SERVER_SLOW.
void DiagnoseAiling(const MapSnapshot& map, const ServersHealth& servers,
                    std::vector<v1::HealthItem>& items);

}  // namespace cairn
