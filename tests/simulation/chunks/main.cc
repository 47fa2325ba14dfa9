// Runs seeds and says what it found; exit code 1: a promise was broken.
#include <chrono>
#include <cstdio>

#include "common/mutex_checks.h"
#include "tests/simulation/chunks/chunk_seeds.h"

namespace cairn::simulation::chunks {
namespace {

int Run(const SeedRange& range) {
  if (!range.printing) HushProduction();
  const auto begin = std::chrono::steady_clock::now();
  const ChunkSeedTotals totals = RunSeeds(range, [&](uint64_t seed, const ChunkRunResult& result) {
    if (!result.violation && range.count > 1) return;
    std::printf("%s\n", Describe(seed, result).c_str());
    std::fflush(stdout);
  });
  const std::chrono::duration<double> passed = std::chrono::steady_clock::now() - begin;
  std::printf(
      "%llu seeds from %llu: %llu failed, %llu writes acknowledged, %llu reads "
      "(%llu from replicas), %llu flips, %llu snapshots, %llu folds, "
      "%llu damaged members, %.1f s; "
      "%.0f simulated seconds per second\n",
      static_cast<unsigned long long>(totals.runs), static_cast<unsigned long long>(range.first),
      static_cast<unsigned long long>(totals.failed),
      static_cast<unsigned long long>(totals.writes), static_cast<unsigned long long>(totals.reads),
      static_cast<unsigned long long>(totals.replica_reads),
      static_cast<unsigned long long>(totals.flips),
      static_cast<unsigned long long>(totals.snapshots),
      static_cast<unsigned long long>(totals.folds),
      static_cast<unsigned long long>(totals.damaged), passed.count(),
      totals.simulated_seconds / passed.count());
  return totals.failed == 0 ? 0 : 1;
}

}  // namespace
}  // namespace cairn::simulation::chunks

int main(int count, char** words) {
  cairn::SkipLockOrderChecks();  // chunk_simulation_test keeps them.
  const auto range = cairn::simulation::ParseSeedRange("chunk_simulation", count, words);
  return range ? cairn::simulation::chunks::Run(*range) : 2;
}
