#include "tests/simulation/delegation/simulation.h"

#include <gtest/gtest.h>

#include <cstdio>
#include <cstdlib>

namespace cairn::delegation_simulation {
namespace {

uint64_t NumberFrom(const char* variable, uint64_t otherwise) {
  const char* text = std::getenv(variable);
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

TEST(RulesL11ToL13, MountsSeeOneFileSystemAndLoseOnlyTheirNewestChanges) {
  const uint64_t first = NumberFrom("CAIRN_SEED", 1);
  const uint64_t count = NumberFrom("CAIRN_SEEDS", 40);
  const auto version = static_cast<uint32_t>(NumberFrom("CAIRN_CLUSTER_VERSION", 0));
  RunResult total;
  for (uint64_t seed = first; seed < first + count; ++seed) {
    const RunResult result = delegation_simulation::Run(seed, version);
    EXPECT_EQ(result.violation, "") << "CAIRN_SEED=" << seed;
    total.local_changes += result.local_changes;
    total.lost_changes += result.lost_changes;
    total.refusals += result.refusals;
    total.leaders += result.leaders;
    total.state_hash += result.state_hash;
  }
  std::printf(
      "%lu seeds from %lu: %lu changes answered by mounts, %lu lost, %lu refused, %lu leaders\n",
      count, first, total.local_changes, total.lost_changes, total.refusals, total.leaders);
  std::printf("sum of the state hashes: %016lx\n", total.state_hash);
  if (count < 40) return;
  EXPECT_GT(total.local_changes, 10 * count);
  EXPECT_GT(total.lost_changes, 0u);
  EXPECT_GT(total.refusals, 0u);
}

}  // namespace
}  // namespace cairn::delegation_simulation
