// Plans the records of what becomes of damaged disks (decision 0027). Pure.
#pragma once

#include <vector>

#include "cairn/v1/command.pb.h"
#include "metaserver/placement/group_row.h"
#include "metaserver/runtime/map_cache.h"

namespace cairn {

// Returns a command for each damaged disk that `updates` make the source of some groups. They are
// to be committed before the updates, so that no change of leader hides the loss.
std::vector<v1::Command> PlanDamagedSources(const std::vector<v1::PlacementGroup>& updates,
                                            const ServerViews& views);

// Returns a command for each damaged disk that is equal to the others in all its groups again. A
// disk that has been a source also needs an operator's order to scrub it.
std::vector<v1::Command> PlanDamageEnds(const MapSnapshot& map);

}  // namespace cairn
