#include <gtest/gtest.h>

#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <thread>

#include "absl/synchronization/mutex.h"
#include "tests/simulation/seed_runner.h"
#include "tests/simulation/snapshots/scenario.h"

namespace cairn::testing {
namespace {

constexpr uint64_t kUsualSnapshotSeeds = 50;
constexpr uint64_t kSeedsBetweenLines = 250;

uint64_t NumberInEnvironment(const char* variable, uint64_t otherwise) {
  const char* text = std::getenv(variable);
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

// Returns the counts of all seeds together. It begins no further seed once one has failed.
std::map<std::string, uint64_t> SimulateOnAllCores(uint64_t first, uint64_t seeds) {
  simulation::SeedRange range;
  range.first = first;
  range.count = seeds;
  range.threads = static_cast<int>(std::thread::hardware_concurrency());
  absl::Mutex mu;
  std::map<std::string, uint64_t> counts;
  uint64_t done = 0;
  std::atomic<bool> has_failed{false};
  simulation::RunEachSeed(range, [&](uint64_t seed) {
    if (has_failed) return;
    const SnapshotReport report = SimulateSnapshots(seed);
    absl::MutexLock lock(&mu);
    EXPECT_EQ(report.violation, "") << "CAIRN_SEED=" << seed;
    if (!report.violation.empty()) has_failed = true;
    for (const auto& [what, count] : report.counts) counts[what] += count;
    if (++done % kSeedsBetweenLines != 0) return;
    std::printf("%lu of %lu seeds are done\n", done, seeds);
    std::fflush(stdout);
  });
  return counts;
}

TEST(SnapshotSimulation, EverySnapshotAndCloneEqualsAFullCopy) {
  const uint64_t first = NumberInEnvironment("CAIRN_SEED", 1);
  const uint64_t seeds = NumberInEnvironment("CAIRN_SEEDS", kUsualSnapshotSeeds);
  std::map<std::string, uint64_t> counts = SimulateOnAllCores(first, seeds);
  if (HasFailure()) return;
  std::printf("%lu seeds from CAIRN_SEED=%lu:", seeds, first);
  for (const auto& [what, count] : counts) std::printf(" %lu %s;", count, what.c_str());
  std::printf("\n");
  if (seeds < kUsualSnapshotSeeds) return;
  // A run proves nothing unless each of these has happened.
  for (const char* what :
       {"snapshots", "clones", "writes", "truncations", "renames", "links", "differences",
        "refused tokens", "REMOVE", "END_FOLD", "RELEASE", "EMPTY", "SPLICE", "FREEZE", "THAW",
        "purged entries", "reads in the trash"}) {
    EXPECT_GE(counts[what], seeds) << what;
  }
  for (const char* what :
       {"BEGIN_MOVE", "ADVANCE_MOVE", "END_MOVE", "PLACE_FILE", "PLACE_LAYER", "FILE_DUE",
        "POSTPONE_FILE", "LAYER_DUE", "redirected moves", "MERGE_LAYERS", "moves of coded layers",
        "moves with several sources", "files in their destination"}) {
    EXPECT_GE(counts[what], seeds / 10) << what;
  }
}

}  // namespace
}  // namespace cairn::testing
