// Moves of whole groups, which make the disks equally full and keep copies apart (decision 0040).
// Pure.
#pragma once

#include "metaserver/placement/move_plan.h"

namespace cairn {

// A disk that is further than this from its even bytes takes part in a round of moves.
inline constexpr double kBalanceGoal = 0.03;

// Adds to a plan that has its repairs already.
void PlanBalance(MovePlan& plan);

}  // namespace cairn
