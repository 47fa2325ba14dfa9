#include "metaserver/placement/coded_sets.h"

#include <gmock/gmock.h>
#include <gtest/gtest-spi.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <random>
#include <string>
#include <vector>

#include "metaserver/placement/fault_tolerance.h"
#include "metaserver/placement/plan_groups.h"
#include "metaserver/placement/plan_members.h"
#include "metaserver/placement/seeded_bug.h"

namespace cairn {
namespace {

// One pool of 4+2, whose plans are carried out at once.
class CodedSetsTest : public ::testing::Test {
 protected:
  static constexpr PoolId kPool{2};

  void AddDisks(uint32_t hosts, uint32_t disks_per_host) {
    for (uint32_t number = 1; number <= hosts * disks_per_host; ++number) {
      AddDisk(number, (number - 1) / disks_per_host);
    }
    pool().set_id(kPool.value);
    pool().set_copies(1);
    pool().mutable_code()->set_data_parts(4);
    pool().mutable_code()->set_parity_parts(2);
  }

  void AddDisk(uint32_t number, uint32_t host) {
    PlacementTarget& disk = shape_.targets[ServerId(number)];
    disk.id = ServerId(number);
    disk.host = "host" + std::to_string(host);
    disk.view.presence = ServerView::Presence::kAlive;
    disk.view.incarnation = Incarnation(1);
  }

  void CreateSets() {
    std::vector<PlacementServer> servers;
    for (const auto& [id, disk] : shape_.targets) {
      servers.push_back({id, disk.host, "", Incarnation(1), "", 0, ServerId()});
    }
    const auto members = PlanSetMembers(GeometryOf(pool().code()), servers).value();
    pool().set_first_group(1);
    pool().set_group_count(static_cast<uint32_t>(members.size()));
    for (uint32_t id = 1; id <= members.size(); ++id) {
      v1::PlacementGroup& group = groups_[PgId(id)];
      group.set_id(id);
      group.set_pool(kPool.value);
      group.set_holds_parts(true);
      group.set_epoch(1);
      group.add_members()->set_server(members[id - 1]->id.value);
      MakeActive(*group.mutable_members(0), disk(members[id - 1]->id.value).view);
      Activate(group);
      shape_.sizes[PgId(id)] = {1, 1U << 20};
    }
  }

  void Lose(uint32_t number, Duration silence = std::chrono::hours(1)) {
    disk(number).view.presence = ServerView::Presence::kGone;
    disk(number).silence = silence;
  }

  // Begins the moves of one plan, and finishes none.
  void BeginMoves() {
    const std::vector<v1::PlacementGroup> updates = PlanMoves(shape_, MovePolicy());
    ASSERT_FALSE(updates.empty());
    for (const v1::PlacementGroup& group : updates) groups_.Put(PgId(group.id()), group);
  }

  // Ends the moves whose source and target both answer.
  void FinishMoves() {
    for (uint32_t id = 1; id <= pool().group_count(); ++id) {
      const v1::PlacementGroup group = groups_.at(PgId(id));
      const v1::Member& last = *group.members().rbegin();
      const ServerView& view = disk(last.server()).view;
      if (last.state() != v1::MEMBER_SYNCING || !view.answers()) continue;
      if (FindPartHolder(group, ViewsOf(shape_)) == nullptr) continue;
      groups_.Put(PgId(id), PlanActivation(group, ServerId(last.server()), view));
    }
  }

  int CountGroupsWithoutHolder() const {
    int count = 0;
    for (const auto& [id, group] : groups_) {
      count += FindPartHolder(group, ViewsOf(shape_)) == nullptr ? 1 : 0;
    }
    return count;
  }

  // Returns the number of rebuilds.
  int Settle(bool is_spread = true) {
    int rebuilds = 0;
    for (int round = 0; round < 2000; ++round) {
      const std::vector<v1::PlacementGroup> updates = PlanMoves(shape_, MovePolicy());
      if (updates.empty()) return rebuilds;
      for (v1::PlacementGroup group : updates) {
        rebuilds += FindRebuilder(group) != nullptr ? 1 : 0;
        Activate(group);
        const v1::Member last = *group.members().rbegin();
        if (last.state() == v1::MEMBER_SYNCING && disk(last.server()).view.answers()) {
          group = PlanActivation(group, ServerId(last.server()), disk(last.server()).view);
        }
        groups_.Put(PgId(group.id()), group);
      }
      EXPECT_TRUE(!is_spread || CountMostPartsOnHost() <= 2);
    }
    ADD_FAILURE() << "the plans do not end";
    return rebuilds;
  }

  int CountMostPartsOnHost() {
    std::map<std::pair<uint32_t, std::string>, int> parts;
    int most = 0;
    for (const auto& [id, group] : std::as_const(groups_)) {
      const std::string& host = disk(group.members().rbegin()->server()).host;
      most = std::max(most, ++parts[{(id.value - 1) / 6, host}]);
    }
    return most;
  }

  // Returns "hosts/disks".
  std::string Tolerance() const {
    const auto tolerance = MeasureTolerances(shape_).at(kPool);
    return tolerance ? fmt::format("{}/{}", tolerance->hosts(), tolerance->disks()) : "unreadable";
  }

  bool IsCrowded() { return IsBelowPlan(shape_, pool(), *MeasureTolerances(shape_).at(kPool)); }

  void Return(uint32_t number) {
    disk(number).view.presence = ServerView::Presence::kAlive;
    disk(number).silence = {};
  }

  v1::Pool& pool() { return pools_[kPool]; }
  PlacementTarget& disk(uint32_t number) { return shape_.targets.at(ServerId(number)); }

  std::map<PoolId, v1::Pool> pools_;
  IdTable<PgId, v1::PlacementGroup> groups_;
  ClusterShape shape_{&pools_, &groups_, {}, {}, {}};
};

TEST_F(CodedSetsTest, ThreeHostsWaitForAThirdOne) {
  AddDisks(3, 2);
  EXPECT_EQ(Tolerance(), "1/2");
  CreateSets();
  EXPECT_EQ(Tolerance(), "1/2");
  Lose(1);
  Lose(2);
  EXPECT_EQ(Settle(), 0);
  EXPECT_EQ(Tolerance(), "0/0");
  EXPECT_THAT(CheckDisksForCode(shape_, pool()).message(), ::testing::HasSubstr("needs 3 hosts"));
  AddDisk(7, 3);
  EXPECT_EQ(Settle(), static_cast<int>(groups_.size() / 3));
  EXPECT_EQ(Tolerance(), "1/1");
}

#ifdef CAIRN_SEEDED_BUGS
TEST_F(CodedSetsTest, RuleE6FindsTheBug) {
  AddDisks(3, 2);
  CreateSets();
  Lose(1);
  Lose(2);
  active_placement_bug = PlacementBug::kCrowdsHost;
  ::testing::TestPartResultArray failures;
  {
    const ::testing::ScopedFakeTestPartResultReporter reporter(&failures);
    Settle();
  }
  active_placement_bug = PlacementBug::kNone;
  EXPECT_GT(failures.size(), 0);
  EXPECT_GT(CountMostPartsOnHost(), 2);
}
#endif

TEST_F(CodedSetsTest, ADiskIsRebuiltOnItsOwnHost) {
  AddDisks(3, 2);
  CreateSets();
  Lose(1);
  EXPECT_GT(Settle(), 0);
  EXPECT_EQ(Tolerance(), "1/1");
}

TEST_F(CodedSetsTest, MovesFromALostDiskDoNotHoldUpItsRebuild) {
  AddDisks(3, 2);
  CreateSets();
  AddDisk(7, 0);
  AddDisk(8, 0);
  BeginMoves();
  Lose(1);
  Lose(2);
  Settle();
  EXPECT_EQ(CountGroupsWithoutHolder(), 0);
}

TEST_F(CodedSetsTest, TheTargetOfAnInterruptedMoveRebuildsIfNoOtherDiskMay) {
  AddDisks(3, 2);
  CreateSets();
  disk(1).draining = true;
  BeginMoves();
  Lose(1);
  Settle();
  EXPECT_EQ(CountGroupsWithoutHolder(), 0);
}

TEST_F(CodedSetsTest, RandomDisksThatFailDuringMovesAreRebuilt) {
  for (uint32_t seed = 0; seed < 40; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    shape_.targets = {};
    groups_ = {};
    const uint32_t hosts = 3 + (seed % 2);
    AddDisks(hosts, 2);
    CreateSets();
    for (uint32_t host = 0; host < hosts; ++host) AddDisk((2 * hosts) + 1 + host, host);
    BeginMoves();
    for (int loss = 0; loss < 2; ++loss) Lose(1 + (random() % shape_.targets.size()));
    FinishMoves();
    Settle();
    EXPECT_EQ(CountGroupsWithoutHolder(), 0);
  }
}

TEST_F(CodedSetsTest, SixHostsHealAndThenSurviveOnlyOneMore) {
  AddDisks(6, 1);
  CreateSets();
  EXPECT_EQ(Tolerance(), "2/2");
  Lose(1, std::chrono::seconds(10));
  EXPECT_EQ(Settle(), 0) << "the grace has not ended";
  Lose(1);
  EXPECT_GT(Settle(), 0);
  EXPECT_EQ(Tolerance(), "1/1");
}

TEST_F(CodedSetsTest, ASetWithNothingToSpareHasNoGrace) {
  AddDisks(6, 1);
  CreateSets();
  Lose(1, std::chrono::seconds(10));
  Lose(2, std::chrono::seconds(10));
  EXPECT_GT(Settle(), 0);
  EXPECT_NE(Tolerance(), "unreadable");
}

TEST_F(CodedSetsTest, PartsAreCrowdedAfterAnOutageUntilTheyHaveMovedBack) {
  AddDisks(6, 1);
  CreateSets();
  EXPECT_FALSE(IsCrowded());
  for (const uint32_t number : {1U, 2U}) Lose(number);
  Settle();
  EXPECT_FALSE(IsCrowded()) << "four disks allow no more";
  for (const uint32_t number : {1U, 2U}) Return(number);
  EXPECT_TRUE(IsCrowded());
  Settle();
  EXPECT_EQ(Tolerance(), "2/2");
}

// Otherwise health would warn for ever.
TEST_F(CodedSetsTest, MovesReachThePlannedToleranceOnUnequalMachines) {
  for (uint32_t seed = 0; seed < 60; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    shape_.targets = {};
    groups_ = {};
    AddDisks(3, 1);
    const bool is_one_host = seed % 3 == 0;
    const auto place = [&](uint32_t number, uint32_t machine) {
      AddDisk(number, is_one_host ? 0 : machine);
      disk(number).chunkserver = ServerId(100 + machine);
    };
    for (uint32_t number = 1; number <= 3; ++number) place(number, number - 1);
    CreateSets();
    const uint32_t disks = 4 + (seed % 7);
    for (uint32_t number = 4; number <= disks; ++number) place(number, random() % (3 + (seed % 5)));
    Settle(/*is_spread=*/!is_one_host);
    EXPECT_FALSE(IsCrowded()) << Tolerance();
  }
}

TEST_F(CodedSetsTest, NothingIsRebuiltFromTooFewParts) {
  AddDisks(6, 1);
  CreateSets();
  for (const uint32_t number : {1U, 2U, 3U}) Lose(number);
  EXPECT_EQ(Settle(), 0);
  EXPECT_EQ(Tolerance(), "unreadable");
}

TEST_F(CodedSetsTest, ADiskThatReturnsEndsTheRebuild) {
  AddDisks(7, 1);
  CreateSets();
  Lose(1);
  const v1::PlacementGroup rebuilding = PlanMoves(shape_, MovePolicy()).at(0);
  ASSERT_NE(FindRebuilder(rebuilding), nullptr);
  EXPECT_FALSE(PlanMembers(rebuilding, ViewsOf(shape_)));
  disk(1).view.presence = ServerView::Presence::kAlive;
  const v1::PlacementGroup next = PlanMembers(rebuilding, ViewsOf(shape_)).value_or(rebuilding);
  EXPECT_EQ(FindRebuilder(next), nullptr);
  EXPECT_EQ(PrimaryOf(next)->server(), 1);
}

TEST_F(CodedSetsTest, ADrainCopiesAndKeepsThePartsApart) {
  AddDisks(4, 2);
  CreateSets();
  disk(1).draining = disk(2).draining = true;
  EXPECT_EQ(Settle(), 0);
  for (const auto& [id, group] : std::as_const(groups_)) EXPECT_GT(PrimaryOf(group)->server(), 2);
}

TEST_F(CodedSetsTest, PartsLeaveAHostThatADiskHasMovedTo) {
  AddDisks(3, 2);
  CreateSets();
  disk(5).host = disk(1).host;
  ASSERT_EQ(Tolerance(), "0/2");
  Settle(/*is_spread=*/false);
  EXPECT_EQ(CountMostPartsOnHost(), 2);
}

TEST_F(CodedSetsTest, UnequalRacksAreNotSurvived) {
  AddDisks(6, 2);
  for (uint32_t number = 1; number <= 12; ++number)
    disk(number).rack = std::to_string((number - 1) / 4);
  EXPECT_EQ(PlanRackTolerance(shape_, pool()), 1U);
  for (const uint32_t number : {5U, 6U}) disk(number).rack = "0";
  EXPECT_EQ(PlanRackTolerance(shape_, pool()), 0U);
}

TEST_F(CodedSetsTest, WiderCodesNeedASpareHostAndLargeChunks) {
  AddDisks(8, 1);
  EXPECT_EQ(CodeName(ChooseCode(shape_, "", 16U << 20)), "4+2");
  AddDisks(9, 1);
  EXPECT_EQ(CodeName(ChooseCode(shape_, "", 16U << 20)), "6+2");
  AddDisks(12, 1);
  EXPECT_EQ(CodeName(ChooseCode(shape_, "", 16U << 20)), "8+3");
  EXPECT_EQ(CodeName(ChooseCode(shape_, "", 1U << 20)), "4+2");
}

}  // namespace
}  // namespace cairn
