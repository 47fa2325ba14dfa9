// How many copies the data has, and what one more failure would take. Pure.
#pragma once

#include "cairn/v1/admin.pb.h"
#include "metaserver/reports/health/health.h"

namespace cairn {

// Fills in `redundancy` and `risks`.
void AddRedundancy(const MapSnapshot& map, const ServersHealth& servers, const ClusterShape& shape,
                   v1::Overview& overview);

}  // namespace cairn
