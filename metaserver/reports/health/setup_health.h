// Health items for what only an operator can put right: clocks, host names, drains that have
// nowhere to go, and restores. Pure.
#pragma once

#include <vector>

#include "metaserver/reports/health/health.h"

namespace cairn {

// Adds RESTORE_PENDING, HOST_CLASH, CLOCK_SKEW and DRAIN_STUCK.
void DiagnoseSetup(const MapSnapshot& map, const ServersHealth& servers, const ClusterShape& shape,
                   std::vector<v1::HealthItem>& items);

// Adds what the coded pools still survive to the items of servers and disks that are down. If none
// is, it reports the pools that have too few hosts, or too many parts on one (rule E6).
void DiagnoseCodedPools(const ClusterShape& shape, std::vector<v1::HealthItem>& items);

}  // namespace cairn
