// The bytes and the fault tolerance of each pool, and how far the moves between them are.
#pragma once

#include <vector>

#include "cairn/v1/admin.pb.h"
#include "metaserver/leader/moves/layer_mover.h"

namespace cairn {

// Leaves out the timers, which move_backlog.h adds.
v1::LayoutStatus DescribePools(const ClusterShape& shape);

// REQUIRES: the timers have been added.
void AddMoves(const MoveReport& report, v1::LayoutStatus& status);

// Returns LAYOUT_STUCK if moves have been failing for a while.
std::vector<v1::HealthItem> DiagnoseMoves(const MoveReport& report);

}  // namespace cairn
