// What is wrong with the cluster, in words an operator can act on. Pure.
#pragma once

#include <vector>

#include "cairn/v1/admin.pb.h"
#include "common/clock.h"
#include "common/ids.h"
#include "metaserver/leader/disks/cluster_shape.h"
#include "metaserver/reports/search/server_health.h"

namespace cairn {


// In order of severity; empty when all is well.
std::vector<v1::HealthItem> DiagnoseCluster(const MapSnapshot& map, const ServersHealth& servers,
                                            const ClusterShape& shape);

}  // namespace cairn
