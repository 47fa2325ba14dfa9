#include "metaserver/placement/plan_moves.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <random>
#include <set>
#include <string>

#include "tests/common/rounds.h"
#include "tests/metaserver/placement/moving_world.h"

namespace cairn {
namespace {

using Presence = ServerView::Presence;

TEST(PlanMoves, AWholeAndEvenClusterIsLeftAlone) {
  for (uint32_t servers = 3; servers <= 7; ++servers) {
    MovingWorld world(servers, 3);
    world.Settle();
    EXPECT_TRUE(world.Plan().empty());
    world.ExpectWhole(3);
  }
}

TEST(PlanMoves, ALostServerIsReplacedInAllItsGroupsAndNowhereElse) {
  MovingWorld world(5, 3);
  world.Settle();
  const int lost = world.Active(2);
  const int before = world.planned();
  world.Lose(2);
  world.Settle();
  world.ExpectWhole(3);
  EXPECT_EQ(world.Memberships(2), 0);
  // One plan to add, one to drop for each group; a few for balance.
  EXPECT_LE(world.planned() - before, 3 * lost);
}

TEST(PlanMoves, NobodyIsReplacedWithinTheGraceTimeUnlessOneCopyIsLeft) {
  MovingWorld world(5, 3);
  world.Settle();
  world.Lose(2, 10s);
  world.Step();
  EXPECT_TRUE(world.Plan().empty());
  world.server(2).skip_grace = true;
  EXPECT_FALSE(world.Plan().empty());
  world.server(2).skip_grace = false;
  world.Lose(3, 10s);
  world.Step(/*sync=*/false);
  for (const v1::PlacementGroup& next : world.Plan()) {
    const v1::PlacementGroup& now = world.groups().at(PgId(next.id()));
    const bool both = FindMember(now, ServerId(2)) && FindMember(now, ServerId(3));
    EXPECT_TRUE(both) << now.ShortDebugString();
  }
}

TEST(PlanMoves, MaintenanceKeepsAPlaceFree) {
  MovingWorld world(5, 3);
  world.Settle();
  world.server(2).in_maintenance = true;
  world.Lose(2, 1000s);
  world.Step();
  EXPECT_TRUE(world.Plan().empty());
  world.server(2).in_maintenance = false;
  EXPECT_FALSE(world.Plan().empty());
}

TEST(PlanMoves, MaintenanceDoesNotKeepTheLastCopyAlone) {
  MovingWorld world(5, 2);
  world.Settle();
  world.server(2).in_maintenance = true;
  world.Lose(2, 10s);
  world.Step(/*sync=*/false);
  int grown = 0;
  for (const auto& [id, group] : world.groups()) grown += group.members_size() > 2 ? 1 : 0;
  EXPECT_GT(grown, 0);
}

TEST(PlanMoves, FewestCopiesAreRepairedFirstThenMostBytes) {
  MovingWorld world(6, 3);
  world.Settle();
  world.policy_.copies_in = 1;
  world.policy_.copies_out = 1;
  world.Lose(1);
  world.Lose(2);
  world.Step(/*sync=*/false);
  for (auto& [id, group] : world.groups()) world.sizes()[id] = {1, id.value};
  size_t least = 9;
  for (const auto& [id, group] : world.groups()) {
    size_t serving = 0;
    for (const v1::Member& member : group.members()) {
      serving += member.state() == v1::MEMBER_ACTIVE ? 1 : 0;
    }
    least = std::min(least, serving);
  }
  // The world has taken the first plan already: its new members are in groups with fewest copies.
  for (const auto& [id, group] : world.groups()) {
    if (group.members_size() <= 3) continue;
    size_t serving = 0;
    for (const v1::Member& member : group.members()) {
      serving += member.state() == v1::MEMBER_ACTIVE ? 1 : 0;
    }
    EXPECT_EQ(serving, least) << group.ShortDebugString();
  }
}

TEST(PlanMoves, ADrainedServerEndsEmptyAndNoCopyIsMissedMeanwhile) {
  MovingWorld world(4, 3);
  world.Settle();
  world.server(3).draining = true;
  world.Settle();
  world.ExpectWhole(3);
  EXPECT_EQ(world.Memberships(3), 0);
}

TEST(PlanMoves, WithTooFewServersADrainWaits) {
  MovingWorld world(3, 3);
  world.Settle();
  world.server(3).draining = true;
  world.Settle();
  EXPECT_GT(world.Active(3), 0);
  world.ExpectWhole(3);
}

TEST(PlanMoves, ANewServerGetsItsShareAndNoMore) {
  MovingWorld world(4, 3);
  world.Settle();
  const int groups = static_cast<int>(world.groups().size());
  world.AddServer(5);
  const int before = world.planned();
  world.Settle();
  world.ExpectWhole(3);
  const int share = groups * 3 / 5;
  EXPECT_NEAR(world.Active(5), share, 2);
  for (uint32_t server = 1; server <= 5; ++server) {
    EXPECT_NEAR(world.Active(server), share, 3) << server;
  }
  // Each membership moves once: added, let go; and primaries are evened out.
  EXPECT_LE(world.planned() - before, 2 * share + groups);
}

TEST(PlanMoves, ABiggerServerKeepsMore) {
  MovingWorld world(4, 2);
  world.AddServer(5).total_bytes = 3000;
  world.server(5).available_bytes = 2900;
  world.Settle();
  EXPECT_GT(world.Active(5), 2 * world.Active(1));
}

TEST(PlanMoves, CopiesGoToDistinctRacksAndHosts) {
  MovingWorld world(6, 3, /*per_host=*/1, /*per_rack=*/2);
  world.Settle();
  world.Lose(1);
  world.Settle();
  world.ExpectWhole(3);
  for (const auto& [id, group] : world.groups()) {
    std::set<std::string> racks;
    for (const v1::Member& member : group.members()) {
      racks.insert(world.server(member.server()).rack);
    }
    EXPECT_EQ(racks.size(), 3u) << group.ShortDebugString();
  }
}

// Processes of `disks` disks each, all on one host, as in a dev cluster.
void MakeProcesses(MovingWorld& world, uint32_t servers, uint32_t disks) {
  for (uint32_t id = 1; id <= servers; ++id) {
    world.server(id).host = "host";
    world.server(id).chunkserver = ServerId((id - 1) / disks * disks + 1);
  }
}

// Of the group whose copies lie on fewest.
size_t FewestProcesses(MovingWorld& world) {
  size_t fewest = SIZE_MAX;
  for (const auto& [id, group] : world.groups()) {
    std::set<ServerId> processes;
    for (const v1::Member& member : group.members()) {
      processes.insert(world.server(member.server()).chunkserver);
    }
    fewest = std::min(fewest, processes.size());
  }
  return fewest;
}

TEST(PlanMoves, CopiesLeaveAProcessTheyShareForOneThatHasNone) {
  MovingWorld world(6, 3);
  MakeProcesses(world, 6, 2);
  world.Settle();
  EXPECT_EQ(FewestProcesses(world), 3u);
  world.ExpectWhole(3);
}

TEST(PlanMoves, ALostDiskIsReplacedByOneOfAnotherProcessThanTheOtherCopies) {
  MovingWorld world(6, 3);
  MakeProcesses(world, 6, 2);
  world.Settle();
  world.Lose(2);
  world.Settle();
  EXPECT_EQ(FewestProcesses(world), 3u);  // all that disk 2 had went to disk 1
  EXPECT_EQ(world.Memberships(2), 0);
  world.ExpectWhole(3);
}

// Groups of which two disks that are there are in one process. One that moves from a disk to
// another of its process has a member too many until that is done.
int Crowded(MovingWorld& world, int copies) {
  int crowded = 0;
  for (const auto& [id, group] : world.groups()) {
    std::set<ServerId> processes;
    int there = 0;
    for (const v1::Member& member : group.members()) {
      const PlacementTarget& target = world.server(member.server());
      if (target.view.presence != Presence::kAlive) continue;
      ++there;
      processes.insert(target.chunkserver);
    }
    const bool moves = there > copies;
    crowded += !moves && there > static_cast<int>(processes.size()) ? 1 : 0;
  }
  return crowded;
}

TEST(PlanMoves, ABusyDiskIsWaitedForRatherThanPuttingTwoCopiesIntoOneProcess) {
  MovingWorld world(6, 3);
  MakeProcesses(world, 6, 2);
  world.Settle();
  ASSERT_GT(world.Active(2), static_cast<int>(world.policy_.copies_in));
  world.Lose(2);
  for (int looks = 0; looks < 3; ++looks) world.Step(/*sync=*/false);
  EXPECT_EQ(Crowded(world, 3), 0);
  for (int steps = 0; world.Step(); ++steps) {
    ASSERT_LT(steps, 2000);
    EXPECT_EQ(Crowded(world, 3), 0);
  }
  world.ExpectWhole(3);
}

TEST(PlanMoves, ALastCopyWaitsForNobody) {
  MovingWorld world(4, 2);
  MakeProcesses(world, 4, 2);
  world.Settle();
  world.policy_.copies_in = 1;
  world.Lose(3);
  world.Step(/*sync=*/false);
  EXPECT_GT(Crowded(world, 2), 0);  // disk 4 takes one at once, and the rest has one copy left
}

TEST(PlanMoves, ADrainedProcessIsLeftByAllItsDisks) {
  MovingWorld world(8, 3);
  MakeProcesses(world, 8, 2);
  world.Settle();
  for (const uint32_t disk : {3u, 4u}) world.server(disk).draining = true;
  world.Settle();
  EXPECT_EQ(world.Memberships(3) + world.Memberships(4), 0);
  EXPECT_EQ(FewestProcesses(world), 3u);
  world.ExpectWhole(3);
}

TEST(PlanMoves, ANewDiskOfAProcessGetsItsShare) {
  MovingWorld world(5, 3);
  MakeProcesses(world, 5, 1);
  world.Settle();
  PlacementTarget& added = world.AddServer(6);
  added.host = "host";
  added.chunkserver = ServerId(1);
  world.Settle();
  EXPECT_EQ(FewestProcesses(world), 3u);
  EXPECT_GT(world.Memberships(6), world.Memberships(5) / 2);
}

TEST(PlanMoves, FullServersTakeNothing) {
  MovingWorld world(5, 3);
  world.Settle();
  for (uint32_t server = 1; server <= 5; ++server) world.server(server).available_bytes = 50;
  world.Lose(2);
  world.Step(/*sync=*/false);
  EXPECT_TRUE(world.Plan().empty());
}

TEST(PlanMoves, RepairsStopAtThePlacementLimitBeforeTheDisksReportIt) {
  constexpr uint64_t kGroupBytes = uint64_t{100} << 20;
  MovingWorld world(4, 3);
  world.Settle();
  for (auto& [id, group] : world.groups()) world.sizes()[id] = {1, kGroupBytes};
  const auto bytes_of = [&](uint32_t disk) {
    return static_cast<uint64_t>(world.Memberships(disk)) * kGroupBytes;
  };
  const uint64_t capacity = bytes_of(1) * 100 / 80;
  for (uint32_t disk = 1; disk <= 4; ++disk) {
    world.server(disk).total_bytes = capacity;
    world.server(disk).stored_bytes = bytes_of(disk);
    world.server(disk).available_bytes = capacity - bytes_of(disk);
  }
  world.Lose(4);
  world.Settle();
  for (uint32_t disk = 1; disk <= 3; ++disk) {
    EXPECT_GE(bytes_of(disk), capacity * 9 / 10);
    EXPECT_LE(bytes_of(disk), capacity * 9 / 10 + kGroupBytes);
  }
}

TEST(PlanMoves, AReturningServerIsCaughtUpOrReleasedAndBalanceComesBack) {
  MovingWorld world(5, 3);
  world.Settle();
  world.Lose(2);
  for (int step = 0; step < 5; ++step) world.Step();
  world.Return(2);
  world.Settle();
  world.ExpectWhole(3);
  const int share = static_cast<int>(world.groups().size()) * 3 / 5;
  for (uint32_t server = 1; server <= 5; ++server) {
    EXPECT_NEAR(world.Active(server), share, 3) << server;
  }
}

TEST(PlanMoves, NothingMovesForBalanceBesideADiskThatMayBeBackSoon) {
  MovingWorld world(3, 2);
  world.Settle();
  world.server(1).view.presence = Presence::kQuiet;
  world.AddServer(4);
  EXPECT_TRUE(world.Plan().empty());
  world.server(1).view.presence = Presence::kAlive;
  EXPECT_FALSE(world.Plan().empty());
}

TEST(RuleC3, GroupsWhoseEpochIsNotActivatedAreNotMoved) {
  MovingWorld world(5, 3);
  world.Settle();
  for (auto& [id, group] : world.groups()) group.set_activated_epoch(group.epoch() - 1);
  world.server(2).draining = true;
  EXPECT_TRUE(world.Plan().empty());
}

// Servers come, go and are drained at random; whenever at least three are left in peace, every
// group has its three copies again.
TEST(PlanMoves, WhateverHappensAllCopiesComeBack) {
  const char* given = std::getenv("CAIRN_SEED");
  const unsigned seed = given != nullptr ? static_cast<unsigned>(std::atoi(given)) : 7;
  std::mt19937 generator(seed);
  const auto random = [&] { return static_cast<uint32_t>(generator()); };
  for (int run = 0; run < Rounds(20); ++run) {
    MovingWorld world(5, 3);
    for (int event = 0; event < 8; ++event) {
      const uint32_t server = random() % 5 + 1;
      const int what = static_cast<int>(random() % 4);
      int gone = 0;
      for (uint32_t i = 1; i <= 5; ++i) {
        gone += world.server(i).view.presence == Presence::kGone ? 1 : 0;
      }
      if (what == 0 && gone < 2) world.Lose(server);
      if (what == 1 && world.server(server).view.presence == Presence::kGone) world.Return(server);
      if (what == 2) world.server(server).draining = !world.server(server).draining;
      for (uint32_t steps = random() % 30; steps > 0; --steps) world.Step(random() % 2 == 0);
    }
    for (uint32_t i = 1; i <= 5; ++i) {
      world.server(i).draining = false;
      if (i > 3 && world.server(i).view.presence == Presence::kGone) world.Return(i);
    }
    world.Settle();
    world.ExpectWhole(3);
    ASSERT_FALSE(::testing::Test::HasFailure()) << "seed " << seed << " run " << run;
  }
}

}  // namespace
}  // namespace cairn
