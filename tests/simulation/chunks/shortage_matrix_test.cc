// Passing errors on one chunkserver of three, and on all. tests/common/shortage_matrix.h says how
// to choose.
#include "tests/common/shortage_matrix.h"

#include <gtest/gtest.h>

#include "tests/simulation/chunks/chunk_simulation.h"

namespace cairn::simulation::chunks {
namespace {

shortage::Outcome RunChunkShortage(const shortage::Case& chosen) {
  ChunkRunResult result = ChunkSimulation(PlanShortage(chosen), chosen.trace).Run();
  if (result.violation) result.shortage.violation = Describe(chosen.seed, result);
  return result.shortage;
}

TEST(ChunkShortageTest, EachPassingErrorLeavesAHealthyClusterWithAllItsBytes) {
  EXPECT_EQ(shortage::RunMatrix({.run = RunChunkShortage, .has_members = true, .sample = 30}), 0U);
}

}  // namespace
}  // namespace cairn::simulation::chunks
