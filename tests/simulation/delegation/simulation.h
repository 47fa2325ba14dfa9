// One run of the simulation of delegations. README.md says what it does and checks.
#pragma once

#include <cstdint>
#include <string>

namespace cairn::delegation_simulation {

struct RunResult {
  std::string violation;  // It is empty if nothing was wrong.
  uint64_t local_changes = 0;
  uint64_t lost_changes = 0;
  uint64_t leaders = 0;
  uint64_t refusals = 0;
  uint64_t state_hash = 0;  // It is that of the last leader's rows.
};

// The seed chooses the cluster version if that is 0.
RunResult Run(uint64_t seed, uint32_t cluster_version = 0);

}  // namespace cairn::delegation_simulation
