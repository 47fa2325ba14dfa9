#include <gtest/gtest.h>

#include <cstdio>
#include <cstdlib>

#include "tests/simulation/snapshots/scenario.h"

namespace cairn::testing {
namespace {

constexpr uint64_t kUsualSnapshotSeeds = 50;

uint64_t NumberInEnvironment(const char* variable, uint64_t otherwise) {
  const char* text = std::getenv(variable);
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

TEST(SnapshotSimulation, EverySnapshotAndCloneEqualsAFullCopy) {
  const uint64_t first = NumberInEnvironment("CAIRN_SEED", 1);
  const uint64_t seeds = NumberInEnvironment("CAIRN_SEEDS", kUsualSnapshotSeeds);
  std::map<std::string, uint64_t> counts;
  for (uint64_t seed = first; seed < first + seeds; ++seed) {
    const SnapshotReport report = SimulateSnapshots(seed);
    ASSERT_EQ(report.violation, "") << "CAIRN_SEED=" << seed;
    for (const auto& [what, count] : report.counts) counts[what] += count;
  }
  std::printf("%lu seeds from CAIRN_SEED=%lu:", seeds, first);
  for (const auto& [what, count] : counts) std::printf(" %lu %s;", count, what.c_str());
  std::printf("\n");
  if (seeds < kUsualSnapshotSeeds) return;
  // A run proves nothing unless each of these has happened.
  for (const char* what :
       {"snapshots", "clones", "writes", "truncations", "renames", "links", "differences",
        "refused tokens", "REMOVE", "END_FOLD", "EMPTY", "SPLICE", "FREEZE", "THAW"}) {
    EXPECT_GE(counts[what], seeds) << what;
  }
}

}  // namespace
}  // namespace cairn::testing
