// The part of the status that tells of disks and placement groups. It is pure.
#pragma once

#include "cairn/v1/admin.pb.h"
#include "metaserver/reports/health/health.h"
#include "metaserver/runtime/map_cache.h"

namespace cairn {

// Adds a line for each disk, and counts the groups by their condition.
void DescribeDisksAndGroups(const MapSnapshot& map, const ServersHealth& servers,
                            v1::GetStatusResponse& response);

}  // namespace cairn
