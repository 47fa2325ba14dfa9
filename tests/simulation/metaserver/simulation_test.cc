#include "tests/simulation/metaserver/simulation.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <thread>

#include "tests/simulation/seed_runner.h"

namespace cairn::testing {
namespace {

using Counts = std::map<std::string, uint64_t>;

uint64_t Setting(const char* variable, uint64_t otherwise) {
  const char* text = std::getenv(variable);
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

// Returns what has happened in all seeds, or nothing if fewer than usual were run.
Counts RunSeeds(const Focus& focus, uint64_t usual_seeds) {
  simulation::SeedRange range;
  range.first = Setting("CAIRN_SEED", 1);
  range.count = Setting("CAIRN_SEEDS", usual_seeds);
  range.threads = static_cast<int>(Setting("CAIRN_THREADS", std::thread::hardware_concurrency()));
  absl::Mutex mu;
  Counts counts;
  simulation::RunEachSeed(range, [&](uint64_t seed) {
    const Report report = Simulate(seed, focus, Setting("CAIRN_TRACE", 0) != 0);
    absl::MutexLock lock(&mu);
    EXPECT_EQ(report.violation, "") << "CAIRN_SEED=" << seed;
    for (const auto& [what, count] : report.counts) counts[what] += count;
  });
  fmt::print("{} seeds from CAIRN_SEED={}:", range.count, range.first);
  for (const auto& [what, count] : counts) fmt::print(" {} {};", count, what);
  fmt::print("\n");
  return range.count < usual_seeds ? Counts() : counts;
}

void ExpectEachHappened(Counts& counts, const std::vector<std::string>& events) {
  for (const std::string& event : events) EXPECT_GT(counts[event], 0u) << event;
}

TEST(MixedSimulation, AllFeaturesTogetherSurviveAllFaults) {
  Counts counts = RunSeeds(kMixed, 48);
  if (counts.empty()) return;
  ExpectEachHappened(counts, {"crashes", "crashes of all", "lost state", "partitions", "stalls",
                              "leaders", "Raft snapshots", "lost messages", "duplicated messages",
                              "disk outages", "evictions", "expired sessions"});
  ExpectEachHappened(counts, {"block writes", "truncations", "hard links", "renames", "removals",
                              "purges", "trash restores", "allowances", "quota refusals",
                              "recounts", "snapshots", "scheduled snapshots", "file clones",
                              "clone jobs", "snapshot restores", "rollbacks", "cancellations"});
  ExpectEachHappened(counts, {"reaped files", "removed chunks", "trimmed chunks", "merged chunks",
                              "pruned chunks", "layer REMOVE", "layer END_FOLD", "layer EMPTY",
                              "layer SPLICE", "layer FREEZE", "layer THAW", "moved chunks"});
  ExpectEachHappened(counts,
                     {"locks", "swaps", "leases", "expiries", "results", "dead letters", "rounds"});
  // Every registered task has a count. No run gives up a placement group.
  counts.erase("task lost-groups");
  for (const auto& [what, count] : counts) EXPECT_GT(count, 0u) << what;
}

TEST(SimulationSeed, LeavesNoChunkOfADeadMountInAHole) {
  EXPECT_EQ(Simulate(249, kMixed).violation, "");
}

TEST(SimulationSeed, RollsBackADirectoryWhoseSnapshotIsBeingRemoved) {
  for (const uint64_t seed : {610u, 3092u}) EXPECT_EQ(Simulate(seed, kMixed).violation, "");
}

std::string DescribeHistories() {
  std::string text = "histories";
  for (const uint64_t seed : {14u, 15u, 16u})
    text += fmt::format(" {}", Simulate(seed).history_hash);
  return text;
}

TEST(SimulationSeed, GivesTheSameHistoryInThisProcessAndInAnother) {
  const std::string histories = DescribeHistories();
  EXPECT_EQ(DescribeHistories(), histories);
  // This style executes the program again, with other addresses and hash table orders.
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  const auto report = [&] {
    fmt::print(stderr, "{}\n", histories);
    std::_Exit(0);
  };
  EXPECT_EXIT(report(), ::testing::ExitedWithCode(0), histories);
}

// A run proves nothing unless each of `wanted` has happened at least so often.
void ExpectSound(const Focus& focus, const Counts& wanted) {
  Counts counts = RunSeeds(focus, 20);
  if (counts.empty()) return;
  ExpectEachHappened(counts, {"leaders", "evictions", "pauses", "clock steps"});
  for (const auto& [what, count] : wanted) EXPECT_GE(counts[what], count) << what;
}

TEST(FocusedSimulation, RuleT3SwapsAreLinearizableAndTransfersKeepTheirSum) {
  ExpectSound(kSwaps, {{"swaps", 500}, {"failed swaps", 50}, {"transfers", 500}});
}

TEST(FocusedSimulation, RulesT1AndT2CachesStayRightAndEqualTagsMeanEqualBytes) {
  ExpectSound(kMounts, {{"leases", 100}, {"writes", 100}, {"tags", 100}});
}

TEST(FocusedSimulation, RuleT4FilesGoInTheEndButNeverEarly) {
  ExpectSound(kExpiry, {{"renewals", 500}, {"expiries", 100}, {"registrations", 100}});
}

TEST(FocusedSimulation, RulesT5AndT6EachJobHasOneResultOrIsADeadLetter) {
  ExpectSound(kQueue, {{"results", 300}, {"dead letters", 50}});
}

TEST(FocusedSimulation, RuleL5NoSyncedAppendIsLostOrHidden) {
  ExpectSound(kAppends, {{"deferred appends", 1000},
                         {"appends after an eviction", 1},
                         {"recovered appends", 20},
                         {"log sizes", 100},
                         {"log snapshots", 20}});
}

TEST(FocusedSimulation, RulesF1ToF4NoReaderSeesAnOldByteInAThousandRounds) {
  ExpectSound(kFreezes, {{"rounds", 1000},
                         {"uses of a promise", 1000},
                         {"lagging reads", 1000},
                         {"delegations", 10}});
}

}  // namespace

}  // namespace cairn::testing
