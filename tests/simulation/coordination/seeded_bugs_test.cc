#include <gtest/gtest.h>

#include <cstdio>
#include <string>

#ifndef CAIRN_SEEDED_BUGS  // The linter reads this file without the build's flags.
#define CAIRN_SEEDED_BUGS
#endif
#include "metaserver/machine/rows/coordination_bug.h"
#include "tests/simulation/coordination/scenarios.h"

namespace cairn::testing {
namespace {

struct SeededBug {
  const char* name;
  CoordinationBug bug;
  Scenario scenario;
};

// Returns the first violation.
std::string Search(const SeededBug& bug, uint64_t seeds) {
  active_coordination_bug = bug.bug;
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    std::string violation = bug.scenario(seed).violation;
    if (violation.empty()) continue;
    std::printf("%s: seed %lu: %s\n", bug.name, seed, violation.c_str());
    return violation;
  }
  return "";
}

class CoordinationBugTest : public ::testing::TestWithParam<SeededBug> {};

TEST_P(CoordinationBugTest, IsFound) {
  const std::string violation = Search(GetParam(), 200);
  EXPECT_TRUE(violation.starts_with("rule ")) << violation;
}

const SeededBug kSeededBugs[] = {
    {"TouchesUnrecalled", CoordinationBug::kTouchesUnrecalled, SimulateMounts},
    {"TagIgnoresWriter", CoordinationBug::kTagIgnoresWriter, SimulateMounts},
    {"AbandonedKeepsTag", CoordinationBug::kAbandonedKeepsTag, SimulateMounts},
    {"RetryForgetsAnswer", CoordinationBug::kRetryForgetsAnswer, SimulateSwaps},
    {"ExpiresAfterRenewal", CoordinationBug::kExpiresAfterRenewal, SimulateExpiry},
    {"ExpiresInOutage", CoordinationBug::kExpiresInOutage, SimulateExpiry},
    {"HalfWrittenIsReady", CoordinationBug::kHalfWrittenIsReady, SimulateQueue},
    {"AttemptNotCounted", CoordinationBug::kAttemptNotCounted, SimulateQueue},
    {"AnyTokenHolds", CoordinationBug::kAnyTokenHolds, SimulateQueue},
    {"FreezesWriters", CoordinationBug::kFreezesWriters, SimulateFreezes},
    {"FrozenIsDelegated", CoordinationBug::kFrozenIsDelegated, SimulateFreezes},
    {"ThawsEarly", CoordinationBug::kThawsEarly, SimulateFreezes},
    {"AgeFromLeadersWord", CoordinationBug::kAgeFromLeadersWord, SimulateFreezes},
    {"AlwaysQuiet", CoordinationBug::kAlwaysQuiet, SimulateFreezes},
};
INSTANTIATE_TEST_SUITE_P(All, CoordinationBugTest, ::testing::ValuesIn(kSeededBugs),
                         [](const auto& bug) { return std::string(bug.param.name); });

TEST(NoCoordinationBugTest, NothingIsFound) {
  for (const Scenario scenario :
       {SimulateSwaps, SimulateMounts, SimulateExpiry, SimulateQueue, SimulateFreezes}) {
    EXPECT_EQ(Search({"no bug", CoordinationBug::kNone, scenario}, 200), "");
  }
}

}  // namespace
}  // namespace cairn::testing
