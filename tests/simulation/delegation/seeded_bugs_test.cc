#include <gtest/gtest.h>

#include <cstdio>
#include <string>

#ifndef CAIRN_SEEDED_BUGS  // The linter reads this file without the build's flags.
#define CAIRN_SEEDED_BUGS
#endif
#include "namespace/delegation_bug.h"
#include "tests/simulation/delegation/simulation.h"

namespace cairn::delegation_simulation {
namespace {

struct Bug {
  const char* name;
  DelegationBug bug;
};

bool IsFound(const Bug& bug, uint64_t seeds) {
  active_delegation_bug = bug.bug;
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    const std::string violation = Run(seed).violation;
    if (violation.empty()) continue;
    std::printf("%s: seed %lu: %.100s\n", bug.name, seed, violation.c_str());
    return true;
  }
  return false;
}

class DelegationBugTest : public ::testing::TestWithParam<Bug> {};

TEST_P(DelegationBugTest, IsFound) {
  EXPECT_TRUE(IsFound(GetParam(), 2000));
}

const Bug kBugs[] = {
    {"ReleaseOvertakesQueue", DelegationBug::kReleaseOvertakesQueue},
    {"DirectChangeOvertakesQueue", DelegationBug::kDirectChangeOvertakesQueue},
    {"QueryOvertakesQueue", DelegationBug::kQueryOvertakesQueue},
    {"RowsKeptAfterDirectChange", DelegationBug::kRowsKeptAfterDirectChange},
    {"RowsKeptAfterRecall", DelegationBug::kRowsKeptAfterRecall},
    {"GrantTakenAfterRecall", DelegationBug::kGrantTakenAfterRecall},
    {"UnfetchedNameIsAbsent", DelegationBug::kUnfetchedNameIsAbsent},
    {"ChangeOvertakesLoss", DelegationBug::kChangeOvertakesLoss},
    {"GrantedDespiteReaders", DelegationBug::kGrantedDespiteReaders},
    {"NameNotResolved", DelegationBug::kNameNotResolved},
    {"NewLeaderForgetsFiles", DelegationBug::kNewLeaderForgetsFiles},
    {"NewDirectoryHasNoRow", DelegationBug::kNewDirectoryHasNoRow},
};
INSTANTIATE_TEST_SUITE_P(All, DelegationBugTest, ::testing::ValuesIn(kBugs),
                         [](const auto& bug) { return std::string(bug.param.name); });

TEST(NoDelegationBugTest, NothingIsFound) {
  EXPECT_FALSE(IsFound({"no bug", DelegationBug::kNone}, 1000));
}

}  // namespace
}  // namespace cairn::delegation_simulation
