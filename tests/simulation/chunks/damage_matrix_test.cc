// Each kind of damage on each member of three at each moment. CAIRN_SEED chooses the first run, and
// CAIRN_DAMAGE_RUNS how many follow. With CAIRN_TRACE=1 they print their steps.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <numeric>
#include <thread>

#include "absl/synchronization/mutex.h"
#include "tests/simulation/chunks/chunk_seeds.h"

namespace cairn::simulation::chunks {
namespace {

// This is prime to the number of cases, so that consecutive runs visit all in a mixed order.
constexpr uint64_t kCaseStride = 97;
constexpr uint64_t kSampledRuns = 24;
constexpr uint64_t kSeedsOfRun = 8;

uint64_t NumberFromEnvironment(const char* name, uint64_t otherwise) {
  const char* chosen = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): no thread runs yet
  return chosen != nullptr ? std::strtoull(chosen, nullptr, 10) : otherwise;
}

// A seed may leave nothing that the case could damage, such as no sealed chunk. Then the next runs.
ChunkRunResult RunUntilDamaged(uint64_t run, const DamageCase& damage, bool printing) {
  ChunkRunResult result;
  for (uint64_t i = 0; i < kSeedsOfRun && !result.damaged && !result.violation; ++i) {
    result = ChunkSimulation(PlanDamage(run + (i << 32), damage), printing).Run();
  }
  return result;
}

void RunDamageCases(uint64_t usual_count) {
  const std::vector<DamageCase> cases = AllDamageCases();
  ASSERT_EQ(std::gcd(kCaseStride, uint64_t{cases.size()}), 1U);
  SeedRange range;
  range.first = NumberFromEnvironment("CAIRN_SEED", 1);
  range.count = NumberFromEnvironment("CAIRN_DAMAGE_RUNS", usual_count);
  range.printing = NumberFromEnvironment("CAIRN_TRACE", 0) != 0;
  range.threads = static_cast<int>(std::max(1U, std::thread::hardware_concurrency()));
  if (!range.printing) HushProduction();
  fmt::print("CAIRN_SEED={} CAIRN_DAMAGE_RUNS={}; the matrix has {} cases\n", range.first,
             range.count, cases.size());
  absl::Mutex mu;
  RunEachSeed(range, [&](uint64_t run) {
    const DamageCase& damage = cases[run % cases.size() * kCaseStride % cases.size()];
    const ChunkRunResult result = RunUntilDamaged(run, damage, range.printing);
    const absl::MutexLock lock(&mu);
    EXPECT_FALSE(result.violation) << ToString(damage) << ": " << Describe(run, result);
    EXPECT_TRUE(result.damaged) << ToString(damage) << ": run " << run << " damaged nothing";
  });
}

TEST(DamageMatrixTest, ASampleOfTheCasesLosesNothing) {
  RunDamageCases(kSampledRuns);
}

TEST(DamageMatrixTest, NoCaseLosesAnything) {
  RunDamageCases(5 * AllDamageCases().size());
}

}  // namespace
}  // namespace cairn::simulation::chunks
