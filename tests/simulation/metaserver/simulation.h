// One run of the metaserver simulator. README.md describes it.
#pragma once

#include "tests/simulation/metaserver/workloads/workload.h"

namespace cairn::testing {

// One workload alone, for longer than in a mixed run and with steps of the wall clock.
struct Focus {
  void (*workload)(World&) = nullptr;
  Duration length{};
};

inline constexpr Focus kMixed;
inline constexpr Focus kSwaps{RunSwaps, 60s};
inline constexpr Focus kMounts{RunMounts, 90s};
inline constexpr Focus kExpiry{RunExpiry, 150s};
inline constexpr Focus kQueue{RunQueue, 70s};
inline constexpr Focus kAppends{RunAppends, 90s};
inline constexpr Focus kFreezes{RunFreezes, 2h};  // It ends after 50 rounds.

// Runs on the calling thread. Several threads may each run one.
Report Simulate(uint64_t seed, const Focus& focus = kMixed, bool traces = false);

}  // namespace cairn::testing
