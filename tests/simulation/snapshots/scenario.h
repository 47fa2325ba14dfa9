// One run of random changes, snapshots, clones and removals. README.md says what it checks.
#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace cairn::testing {

struct SnapshotReport {
  std::string violation;  // It is empty if there is none.
  std::map<std::string, uint64_t> counts;
};

SnapshotReport SimulateSnapshots(uint64_t seed);

}  // namespace cairn::testing
