#include <gtest/gtest.h>

#include <cstdio>
#include <string>

#ifndef CAIRN_SEEDED_BUGS  // The linter reads this file without the build's flags.
#define CAIRN_SEEDED_BUGS
#endif
#include "metaserver/machine/rows/seeded_bug.h"
#include "tests/simulation/snapshots/scenario.h"

namespace cairn::testing {
namespace {

// Returns the first violation.
std::string SearchWith(MetaBug bug, uint64_t seeds) {
  active_meta_bug = bug;
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    std::string violation = SimulateSnapshots(seed).violation;
    if (violation.empty()) continue;
    std::printf("bug %d: seed %lu: %s\n", static_cast<int>(bug), seed, violation.c_str());
    std::fflush(stdout);
    return violation;
  }
  return "";
}

TEST(SnapshotBugTest, EachIsFound) {
  for (int bug = 1; bug <= static_cast<int>(MetaBug::kLastOfSnapshots); ++bug) {
    EXPECT_NE(SearchWith(static_cast<MetaBug>(bug), 50), "") << "bug " << bug;
  }
  active_meta_bug = MetaBug::kNone;
}

}  // namespace
}  // namespace cairn::testing
