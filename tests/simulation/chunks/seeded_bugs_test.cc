// The harness tested: with each of these bugs switched on it must find that something is wrong, and
// with none it must not. This binary alone is compiled with CAIRN_SEEDED_BUGS.
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <string>

#include "chunkserver/replication/core/seeded_bug.h"
#include "tests/simulation/chunks/chunk_bug.h"
#include "tests/simulation/chunks/chunk_seeds.h"

namespace cairn::simulation::chunks {
namespace {

constexpr uint64_t kBudget = 60;  // seeds
constexpr uint64_t kRareBudget =
    2000;  // for bugs that need a rare meeting of faults: one run in 100

// Where to look: a bug that needs a rare meeting of faults gets runs in which such meetings are
// frequent, so that it is found whatever the seeds happen to draw.
enum class Runs {
  kUsual,
  kOneChunk,     // all clients use one chunk, and primaries die
  kStalls,       // the same, and now and then a write waits for its disk beyond the next epoch
  kSessions,     // sessions end all the time, few notice, and servers are out of reach for a while
  kNewChunks,    // sessions end all the time, and many writes are the first of their chunk
  kCutServers,   // servers are cut off for longer than their leases, and nothing else happens
  kSlowLinks,    // all clients use one chunk, mostly read it from any member, and links crawl
  kLateRelays,   // files come and go quickly, and frames are often very late
  kBackfills,    // members return all the time, while writes stall and files are cut
  kRepairs,      // disks are replaced and the power fails all the time, and little is written
  kSlowServers,  // servers are called slow, and there are spare ones
  kLayers,       // snapshots and folds follow each other quickly, and bits flip in old layers
  kLayersAndPower,  // the same without flips, and all power fails often
  kOlderDisk,    // after a power cut of all, the source's disk is an older image
  kOlderFullDisk,
  kUnreadableFile  // after a power cut of all, the source cannot read one of its files
};

struct Bug {
  const char* name;
  ReplicationBug inside = ReplicationBug::kNone;
  ChunkBug outside = ChunkBug::kNone;
  uint64_t budget = kBudget;
  Runs runs = Runs::kUsual;
};

// A write to a listed chunk never makes it anew (rule C10), so only a first write can outlive a
// removal. The reaper must also be quicker than the heartbeat that brings the fence.
ChunkPlan WithNewChunks(ChunkPlan plan) {
  plan.clients = 1;
  plan.chunks = 50;
  plan.writes = 200;
  plan.truncates = plan.removals = plan.loss = plan.long_delays = 0;
  plan.cold_after = Time(0);
  plan.max_delay = 1ms;
  plan.disk_latency = 100us;
  plan.session_ends = 1s;
  plan.zombies = 900;
  return plan;
}

// Only a write that makes its chunk can bring it back, and only if its relay comes after the resend
// and the removal.
ChunkPlan WithChains(ChunkPlan plan, Runs runs) {
  plan.cluster_version = kMaxClusterVersion;
  plan.copies = 3;
  plan.min_bulk_bytes = 1;
  plan.damage.reset();
  plan.cold_after = plan.session_ends = Time(0);
  if (runs == Runs::kSlowLinks) {
    plan.slow_members = 5s;
    plan.writes = 60;
    plan.replica_reads = 900;
  } else {
    plan.slow_members = Time(0);
    plan.clients = 1;
    plan.removals = 300;
    plan.writes = 600;
    plan.syncs = plan.loss = 0;
    plan.long_delays = 20;
  }
  return plan;
}

ChunkPlan WithBackfills(ChunkPlan plan) {
  plan.faults[static_cast<size_t>(ChunkFault::kQuickRestart)] = 2s;
  plan.servers = plan.copies = 3;
  plan.min_active = 1;
  plan.chunks = 10;
  plan.writes = 700;
  plan.truncates = 100;
  plan.stalls = 20;
  plan.disk_latency = 20ms;
  plan.loss = plan.long_delays = 0;
  plan.damage.reset();
  plan.cold_after = plan.session_ends = plan.slow_members = Time(0);
  return plan;
}

// A copy that was not synced is missed only if no write or seal syncs it before a power cut, and if
// the other copy is gone by then.
ChunkPlan WithRepairs(ChunkPlan plan) {
  plan.faults[static_cast<size_t>(ChunkFault::kFailedSync)] = 3s;
  plan.faults[static_cast<size_t>(ChunkFault::kAllPowerLoss)] = 10s;
  plan.servers = 4;
  plan.copies = 2;
  plan.min_active = 1;
  plan.chunks = 20;
  plan.think_time = 500ms;
  plan.writes = plan.syncs = 200;
  plan.truncates = plan.removals = plan.loss = plan.long_delays = 0;
  plan.damage.reset();
  plan.cold_after = plan.session_ends = plan.slow_members = Time(0);
  return plan;
}

// Only a reader that has not heard of the new epoch asks the member that was passed by, so clients
// are many and idle.
ChunkPlan WithSlowServers(ChunkPlan plan) {
  plan = WithChains(plan, Runs::kSlowLinks);
  plan.servers = 5;
  plan.min_active = 1;
  plan.slow_members = 1000s;  // No link really crawls, so writes go on.
  plan.seed *= 2;             // Only then are groups moved.
  plan.clients = 8;
  plan.think_time = 300ms;
  plan.length = 200s;
  plan.writes = 300;
  plan.truncates = plan.removals = plan.long_delays = 0;
  plan.replica_reads = 1000;
  plan.syncs = plan.loss = 0;
  plan.max_delay = 1ms;
  plan.disk_latency = 100us;
  return plan;
}

ChunkPlan PlanLayers(uint64_t seed, Runs runs) {
  ChunkPlan plan = DrawPlan(kFirstLayerSeed + seed, 60s);
  plan.faults = {};
  plan.snapshots = 200ms;
  plan.files = 2;
  plan.think_time = 40ms;
  plan.writes = 500;
  plan.syncs = plan.loss = plan.long_delays = 0;
  plan.cold_after = plan.session_ends = plan.slow_members = Time(0);
  if (runs == Runs::kLayersAndPower) {
    plan.faults[static_cast<size_t>(ChunkFault::kAllPowerLoss)] = 12s;
  } else {
    plan.cold_after = 8s;
    plan.faults[static_cast<size_t>(ChunkFault::kBitFlip)] = 100ms;
  }
  return plan;
}

ChunkPlan PlanFor(const Bug& bug, uint64_t seed) {
  if (bug.runs == Runs::kLayers || bug.runs == Runs::kLayersAndPower) {
    return PlanLayers(seed, bug.runs);
  }
  if (bug.runs == Runs::kOlderDisk || bug.runs == Runs::kOlderFullDisk) {
    const bool full = bug.runs == Runs::kOlderFullDisk;
    return PlanDamage(seed, {.kind = full ? DamageKind::kOlderFullDisk : DamageKind::kOlderDisk,
                             .moment = DamageMoment::kPowerCut});
  }
  if (bug.runs == Runs::kUnreadableFile) {
    return PlanDamage(seed, {.kind = DamageKind::kReadError, .moment = DamageMoment::kPowerCut});
  }
  ChunkPlan plan = DrawPlan(seed, 60s);
  const auto every = [&plan](ChunkFault fault, Time time) {
    plan.faults[static_cast<size_t>(fault)] = time;
  };
  if (bug.runs == Runs::kUsual) return plan;
  plan.clients = 4;
  plan.files = 1;
  plan.chunks = 1;
  plan.groups = 1;
  plan.think_time = 2ms;
  if (bug.runs == Runs::kOneChunk || bug.runs == Runs::kStalls) {
    if (bug.runs == Runs::kStalls) plan.stalls = 30;
    plan.disk_latency = 3ms;
    plan.max_delay = 10ms;
    every(ChunkFault::kKill, 4s);
    return plan;
  }
  plan.faults = {};
  plan.think_time = 10ms;
  if (bug.runs == Runs::kSlowLinks || bug.runs == Runs::kLateRelays) {
    return WithChains(plan, bug.runs);
  }
  if (bug.runs == Runs::kBackfills) return WithBackfills(plan);
  if (bug.runs == Runs::kRepairs) return WithRepairs(plan);
  if (bug.runs == Runs::kSlowServers) return WithSlowServers(plan);
  if (bug.runs == Runs::kNewChunks) return WithNewChunks(plan);
  every(ChunkFault::kCut, 5s);
  if (bug.runs == Runs::kSessions) {
    every(ChunkFault::kPause, 8s);
    plan.session_ends = 1s;
    plan.zombies = 900;
  } else {
    plan.session_ends = Time(0);
    // The first write that a member refuses tells a primary that it is none any more.
    plan.writes = 15;
    plan.syncs = 0;
  }
  return plan;
}

// Runs seeds until one fails. A bug may also break a promise that replication checks by itself, and
// then ends the process: that counts, and must not end this one.
bool IsFound(const Bug& bug, uint64_t seeds) {
  std::fflush(stdout);
  const pid_t child = fork();
  if (child == 0) {
    HushProduction();
    active_replication_bug = bug.inside;
    active_chunk_bug = bug.outside;
    bool found = false;
    for (uint64_t seed = 1; seed <= seeds && !found; ++seed) {
      const ChunkRunResult result = ChunkSimulation(PlanFor(bug, seed)).Run();
      found = result.violation.has_value();
      if (found) std::printf("%s: %.400s\n", bug.name, Describe(seed, result).c_str());
    }
    std::fflush(stdout);
    _exit(found ? 1 : 0);
  }
  int status = 0;
  EXPECT_EQ(waitpid(child, &status, 0), child);
  if (WIFSIGNALED(status)) std::printf("%s: a check failed\n", bug.name);
  return WIFSIGNALED(status) || WEXITSTATUS(status) != 0;
}

class SeededChunkBugTest : public ::testing::TestWithParam<Bug> {};

TEST_P(SeededChunkBugTest, IsFound) {
  EXPECT_TRUE(IsFound(GetParam(), GetParam().budget)) << "not in " << GetParam().budget << " seeds";
}

// Named after the rule they break.
const Bug kBugs[] = {
    {"C1LeaseNeverEnds", ReplicationBug::kLeaseNeverEnds, ChunkBug::kNone, kBudget,
     Runs::kSessions},
    {"C1RemovedTooEarly", ReplicationBug::kNone, ChunkBug::kRemovedTooEarly, kRareBudget,
     Runs::kCutServers},
    {"C1PassedByAtOnce", ReplicationBug::kNone, ChunkBug::kPassedByAtOnce, kRareBudget,
     Runs::kSlowServers},
    {"C2RestartUnnoticed", ReplicationBug::kNone, ChunkBug::kRestartUnnoticed},
    {"C3PowerLossForgotten", ReplicationBug::kPowerLossForgotten},
    {"C3AnySourceWillDo", ReplicationBug::kNone, ChunkBug::kAnySourceWillDo, kRareBudget},
    {"C3WitnessesIgnored", ReplicationBug::kWitnessesIgnored, ChunkBug::kNone, kBudget,
     Runs::kOlderDisk},
    {"C3AnyCopyHeals", ReplicationBug::kAnyCopyHeals, ChunkBug::kNone, kRareBudget,
     Runs::kOlderDisk},
    {"C3SourceActivatedAlone", ReplicationBug::kSourceActivatedAlone, ChunkBug::kNone, kRareBudget,
     Runs::kUnreadableFile},
    {"C6ServesWithoutRoom", ReplicationBug::kServesWithoutRoom, ChunkBug::kNone, kBudget,
     Runs::kOlderFullDisk},
    {"C9RemovedComesBack", ReplicationBug::kRemovedComesBack, ChunkBug::kNone, kBudget,
     Runs::kOlderDisk},
    {"C4ActiveUnsynced", ReplicationBug::kNone, ChunkBug::kActiveUnsynced, kRareBudget,
     Runs::kRepairs},
    {"C4RequiredMemberIgnored", ReplicationBug::kRequiredMemberIgnored, ChunkBug::kNone,
     kRareBudget},
    {"C5DataNotSynced", ReplicationBug::kNone, ChunkBug::kDataNotSynced},
    {"C5HoleInIndex", ReplicationBug::kNone, ChunkBug::kHoleInIndex, kRareBudget},
    {"C6PeeringSkipped", ReplicationBug::kPeeringSkipped},
    {"C6BarrierIgnored", ReplicationBug::kBarrierIgnored, ChunkBug::kNone, kRareBudget,
     Runs::kStalls},
    {"C6OthersTakenForEqual", ReplicationBug::kOthersTakenForEqual, ChunkBug::kNone, kRareBudget},
    {"C15CrcIsIdentity", ReplicationBug::kCrcIsIdentity},
    {"C7FailedMemberIgnored", ReplicationBug::kFailedMemberIgnored},
    {"C7GapApplied", ReplicationBug::kGapApplied, ChunkBug::kNone, kRareBudget, Runs::kOneChunk},
    {"C8RetryRunAgain", ReplicationBug::kRetryRunAgain, ChunkBug::kNone, kRareBudget,
     Runs::kOneChunk},
    {"C8ReadBesideWrites", ReplicationBug::kReadBesideWrites, ChunkBug::kNone, kRareBudget,
     Runs::kOneChunk},
    {"C8UncommittedRead", ReplicationBug::kUncommittedRead, ChunkBug::kNone, kBudget,
     Runs::kSlowLinks},
    {"C8MarkPassesOpenWrite", ReplicationBug::kMarkPassesOpenWrite, ChunkBug::kNone, kRareBudget,
     Runs::kSlowLinks},
    {"C7ChainTrusted", ReplicationBug::kChainTrusted, ChunkBug::kNone, kBudget, Runs::kSlowLinks},
    {"C9LateRelayApplied", ReplicationBug::kLateRelayApplied, ChunkBug::kNone, kRareBudget,
     Runs::kLateRelays},
    {"C9CutsForgotten", ReplicationBug::kNone, ChunkBug::kCutsForgotten},
    {"C9RemovalOfAnyAge", ReplicationBug::kNone, ChunkBug::kRemovalOfAnyAge},
    {"C10MissingIsHole", ReplicationBug::kMissingIsHole},
    {"C9RemovalForgotten", ReplicationBug::kNone, ChunkBug::kRemovalForgotten},
    {"C11ReaperWaitsForNobody", ReplicationBug::kNone, ChunkBug::kReaperWaitsForNobody, kBudget,
     Runs::kNewChunks},
    {"C12DamageServed", ReplicationBug::kNone, ChunkBug::kDamageServed},
    {"C12MismatchBelieved", ReplicationBug::kNone, ChunkBug::kMismatchBelieved},
    {"C12DamageOverlooked", ReplicationBug::kNone, ChunkBug::kDamageOverlooked},
    {"C12DamageKept", ReplicationBug::kDamageKept},
    {"L1FenceIgnored", ReplicationBug::kNone, ChunkBug::kFenceIgnored},
    {"L1FenceListLate", ReplicationBug::kNone, ChunkBug::kFenceListLate, kRareBudget},
    {"L1TicketDropped", ReplicationBug::kNone, ChunkBug::kTicketDropped, kBudget, Runs::kSessions},
    {"L1FencePassesEarly", ReplicationBug::kNone, ChunkBug::kFencePassesEarly, kBudget,
     Runs::kSessions},
    {"L5WriteDropsAppend", ReplicationBug::kWriteDropsAppend},
    {"L5CopyDropsAppend", ReplicationBug::kCopyDropsAppend},
    {"S3OldEraServed", ReplicationBug::kOldEraServed, ChunkBug::kNone, kBudget, Runs::kLayers},
    {"S4EraNotFlushed", ReplicationBug::kEraNotFlushed, ChunkBug::kNone, kBudget,
     Runs::kLayersAndPower},
    {"S4PowerLossOverlooked", ReplicationBug::kNone, ChunkBug::kPowerLossOverlooked, kBudget,
     Runs::kLayersAndPower},
    {"S5DamageFallsThrough", ReplicationBug::kDamageFallsThrough, ChunkBug::kNone, kBudget,
     Runs::kLayers},
    {"S5MissingFallsThrough", ReplicationBug::kMissingFallsThrough, ChunkBug::kNone, kBudget,
     Runs::kLayers},
    {"S5CrcOutlivesBytes", ReplicationBug::kNone, ChunkBug::kCrcOutlivesBytes, kBudget,
     Runs::kLayersAndPower},
    {"S6FoldNotSynced", ReplicationBug::kFoldNotSynced, ChunkBug::kNone, kBudget,
     Runs::kLayersAndPower},
};
INSTANTIATE_TEST_SUITE_P(All, SeededChunkBugTest, ::testing::ValuesIn(kBugs),
                         [](const auto& bug) { return std::string(bug.param.name); });

TEST(NoSeededChunkBugTest, NothingIsFound) {
  EXPECT_FALSE(IsFound({"no bug"}, kBudget / 2));
}

TEST(NoSeededChunkBugTest, NothingIsFoundWhereAllUseOneChunk) {
  EXPECT_FALSE(IsFound({.name = "no bug", .runs = Runs::kOneChunk}, kBudget / 2));
}

TEST(NoSeededChunkBugTest, NothingIsFoundWhereWritesStall) {
  EXPECT_FALSE(IsFound({.name = "no bug", .runs = Runs::kStalls}, kBudget));
}

TEST(NoSeededChunkBugTest, NothingIsFoundWhereSessionsEndAllTheTime) {
  EXPECT_FALSE(IsFound({.name = "no bug", .runs = Runs::kSessions}, kBudget));
}

TEST(NoSeededChunkBugTest, NothingIsFoundWhereMostWritesBeginAChunk) {
  EXPECT_FALSE(IsFound({.name = "no bug", .runs = Runs::kNewChunks}, kBudget));
}

TEST(NoSeededChunkBugTest, NothingIsFoundWhereLinksCrawl) {
  EXPECT_FALSE(IsFound({.name = "no bug", .runs = Runs::kSlowLinks}, kBudget));
}

TEST(NoSeededChunkBugTest, NothingIsFoundWhereRelaysAreLate) {
  EXPECT_FALSE(IsFound({.name = "no bug", .runs = Runs::kLateRelays}, kBudget));
}

TEST(NoSeededChunkBugTest, NothingIsFoundWhereMembersReturnAllTheTime) {
  EXPECT_FALSE(IsFound({.name = "no bug", .runs = Runs::kBackfills}, kBudget));
}

TEST(NoSeededChunkBugTest, NothingIsFoundWhereDisksAreReplacedAllTheTime) {
  EXPECT_FALSE(IsFound({.name = "no bug", .runs = Runs::kRepairs}, kBudget));
}

TEST(NoSeededChunkBugTest, NothingIsFoundWhereServersAreCalledSlow) {
  EXPECT_FALSE(IsFound({.name = "no bug", .runs = Runs::kSlowServers}, kBudget / 2));
}

TEST(NoSeededChunkBugTest, NothingIsFoundWhereLayersAreFolded) {
  EXPECT_FALSE(IsFound({.name = "no bug", .runs = Runs::kLayers}, kBudget / 2));
}

TEST(NoSeededChunkBugTest, NothingIsFoundWhereLayersLosePower) {
  EXPECT_FALSE(IsFound({.name = "no bug", .runs = Runs::kLayersAndPower}, kBudget));
}

TEST(NoSeededChunkBugTest, NothingIsFoundWhereServersAreCutOff) {
  EXPECT_FALSE(IsFound({.name = "no bug", .runs = Runs::kCutServers}, kBudget));
}

}  // namespace
}  // namespace cairn::simulation::chunks
