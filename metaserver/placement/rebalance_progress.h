// Estimates how far the disks that are being filled are from their share. Pure.
#pragma once

#include "cairn/v1/admin.pb.h"
#include "metaserver/placement/plan_moves.h"

namespace cairn {

// Lists no disk unless a copy moves, or is about to move, for the sake of balance. Shares go by
// capacity alone, so racks and hosts may end the moves before a disk has reached its share.
v1::Rebalance EstimateRebalance(const ClusterShape& shape, const MovePolicy& policy);

}  // namespace cairn
