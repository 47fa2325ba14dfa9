// Passing errors under the log of one metaserver of three, and of all.
// tests/common/shortage_matrix.h says how to choose.
#include <gtest/gtest.h>

#include "tests/common/shortage_matrix.h"
#include "tests/simulation/simulation.h"

namespace cairn::simulation {
namespace {

TEST(LogShortageTest, EachPassingErrorLeavesAHealthyGroupWithAllItsChanges) {
  const auto run = [](const shortage::Case& chosen) {
    return Simulation(PlanShortage(chosen), chosen.trace).RunShortage();
  };
  EXPECT_EQ(shortage::RunMatrix({.run = run, .has_members = true, .sample = 100}), 0U);
}

}  // namespace
}  // namespace cairn::simulation
