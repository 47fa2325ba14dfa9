// Gives a new member to each group of parts whose disk stays away. The member decodes the parts
// from the other groups of the set, and the former one is kept until it has (rule E7). Pure.
#pragma once

#include "metaserver/placement/move_plan.h"

namespace cairn {

void PlanRebuilds(MovePlan& plan);

// Returns whether the disk is still waited for. A set with nothing to spare waits for none, unless
// an operator has announced the absence.
bool IsAwaitedForParts(const PlacementTarget& disk, int spare_parts, const MovePolicy& policy);

}  // namespace cairn
