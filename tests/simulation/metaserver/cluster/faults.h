// Power losses, partitions, stalls, evictions and clock steps.
#pragma once

#include "tests/simulation/metaserver/cluster/world.h"

namespace cairn::testing {

// Injects faults about `interval` apart, for `length` or until World::Calm(). Each ends by itself.
void InjectFaults(World& world, Duration length, Duration interval);

}  // namespace cairn::testing
