// Oracles for the cluster as a whole.
#pragma once

#include "tests/simulation/metaserver/cluster/world.h"

namespace cairn::testing {

// Compares the usage totals and the state hash with a recount of the committed rows.
void CheckTotals(World& world);

// Removes everything, and checks that the leader's tasks free every chunk and row, that all members
// agree, and that no task is failing. REQUIRES: faults and workloads have ended.
void RemoveAllAndCheck(World& world);

}  // namespace cairn::testing
