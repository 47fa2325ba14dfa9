// Health items for disks that hang and for chunkservers that keep leaving (decision 0032). Pure.
#pragma once

#include <vector>

#include "metaserver/cluster/health.h"

namespace cairn {

// Adds DISK_HUNG and SERVER_FLAPPING.
void DiagnoseAiling(const MapSnapshot& map, const ServersHealth& servers,
                    std::vector<v1::HealthItem>& items);

}  // namespace cairn
