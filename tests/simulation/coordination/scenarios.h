// What the clients of a run do, and what must hold meanwhile. README.md describes each.
#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace cairn::testing {

struct Report {
  std::string violation;  // It is the first, or empty.
  std::map<std::string, uint64_t> counts;
};

inline constexpr int kFreezesPerSeed = 50;

using Scenario = Report (*)(uint64_t seed);
Report SimulateSwaps(uint64_t seed);
Report SimulateMounts(uint64_t seed);
Report SimulateExpiry(uint64_t seed);
Report SimulateQueue(uint64_t seed);
Report SimulateFreezes(uint64_t seed);

}  // namespace cairn::testing
