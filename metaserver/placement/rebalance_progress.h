// Estimates how far the disks that are being filled are from their share. Pure.
#pragma once

#include <span>

#include "cairn/v1/admin.pb.h"
#include "metaserver/placement/plan_moves.h"

namespace cairn {

// Lists no disk unless a copy moves for the sake of balance, now or by the `planned` rows. It knows
// no rate.
v1::Rebalance EstimateRebalance(const ClusterShape& shape, const MovePolicy& policy,
                                std::span<const v1::PlacementGroup> planned);

}  // namespace cairn
