// How far each pool's data is from its number of copies and its disk class. Pure.
#pragma once

#include <vector>

#include "cairn/v1/admin.pb.h"
#include "metaserver/placement/plan_moves.h"

namespace cairn {

// Returns one entry for each pool that is not removed, in the order of their ids.
std::vector<v1::PoolProgress> MeasurePools(const ClusterShape& shape, const MovePolicy& policy);

// Returns whether every group of the pool that is not lost has all its copies, on any class.
bool HasAllCopies(const ClusterShape& shape, const v1::Pool& pool);

}  // namespace cairn
