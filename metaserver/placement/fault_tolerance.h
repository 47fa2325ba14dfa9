// How many hosts or disks a pool can lose before some of its data cannot be read. Pure.
#pragma once

#include <map>
#include <optional>

#include "cairn/v1/layouts.pb.h"
#include "metaserver/placement/plan_moves.h"

namespace cairn {

// Returns the tolerance of groups that would be created now, or nullopt if the disks are too few.
std::optional<v1::FaultTolerance> PlanTolerance(const ClusterShape& shape, const v1::Pool& pool);
// The same in racks. Parts are spread over hosts first, so unequal racks may give 0.
uint32_t PlanRackTolerance(const ClusterShape& shape, const v1::Pool& pool);

// Returns that of the weakest group or set of each pool, as planned if it has none. It is nullopt
// for a pool with data that cannot be read.
std::map<PoolId, std::optional<v1::FaultTolerance>> MeasureTolerances(const ClusterShape& shape);

// Returns whether spreading the parts of a coded pool would let it survive more failures.
bool IsBelowPlan(const ClusterShape& shape, const v1::Pool& pool, const v1::FaultTolerance& left);

}  // namespace cairn
