#include <gtest/gtest.h>

#include <cstdio>
#include <cstdlib>

#include "tests/simulation/coordination/scenarios.h"

namespace cairn::testing {
namespace {

constexpr uint64_t kUsualSeeds = 20;

uint64_t SeedSetting(const char* variable, uint64_t otherwise) {
  const char* text = std::getenv(variable);
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

// A run proves nothing unless each of `wanted` has happened at least so often.
void ExpectSound(Scenario scenario, std::map<std::string, uint64_t> wanted) {
  const uint64_t first = SeedSetting("CAIRN_SEED", 1);
  const uint64_t seeds = SeedSetting("CAIRN_SEEDS", kUsualSeeds);
  std::map<std::string, uint64_t> counts;
  for (uint64_t seed = first; seed < first + seeds; ++seed) {
    const Report report = scenario(seed);
    EXPECT_EQ(report.violation, "") << "CAIRN_SEED=" << seed;
    for (const auto& [what, count] : report.counts) counts[what] += count;
  }
  std::printf("%lu seeds from CAIRN_SEED=%lu:", seeds, first);
  for (const auto& [what, count] : counts) std::printf(" %lu %s;", count, what.c_str());
  std::printf("\n");
  if (seeds < kUsualSeeds) return;
  for (const char* fault : {"leaders", "evictions", "pauses", "clock steps"}) wanted[fault] = 1;
  for (const auto& [what, count] : wanted) EXPECT_GE(counts[what], count) << what;
}

TEST(CoordinationSimulation, RuleT3SwapsAreLinearizableAndTransfersKeepTheirSum) {
  ExpectSound(SimulateSwaps, {{"swaps", 500}, {"failed swaps", 50}, {"transfers", 500}});
}

TEST(CoordinationSimulation, RulesT1AndT2CachesStayRightAndEqualTagsMeanEqualBytes) {
  ExpectSound(SimulateMounts, {{"leases", 100}, {"writes", 100}, {"tags", 100}});
}

TEST(CoordinationSimulation, RuleT4FilesGoInTheEndButNeverEarly) {
  ExpectSound(SimulateExpiry, {{"renewals", 500}, {"expiries", 100}, {"registrations", 100}});
}

TEST(CoordinationSimulation, RulesT5AndT6EachJobHasOneResultOrIsADeadLetter) {
  ExpectSound(SimulateQueue, {{"results", 300}, {"dead letters", 50}});
}

TEST(CoordinationSimulation, RulesF1ToF4NoReaderSeesAnOldByteInAThousandRounds) {
  ExpectSound(SimulateFreezes, {{"rounds", 1000},
                                {"uses of a promise", 1000},
                                {"lagging reads", 1000},
                                {"delegations", 10}});
}

}  // namespace
}  // namespace cairn::testing
