// Drives the whole planner of moves, with disks that are slow.
#include "metaserver/placement/plan_slow_members.h"

#include <gtest/gtest.h>

#include "absl/strings/str_join.h"
#include "metaserver/placement/plan_members.h"
#include "metaserver/placement/target_loads.h"

namespace cairn {
namespace {

using namespace std::chrono_literals;

// It has one group, whose members are the servers 1, 2 and 3 in this order. Server 4 is free.
class SlowMembersTest : public ::testing::Test {
 protected:
  using Presence = ServerView::Presence;

  SlowMembersTest() {
    pool_.set_copies(3);
    pool_.set_min_active(2);
    group_.set_id(1);
    group_.set_pool(1);
    group_.set_epoch(1);
    for (uint32_t id = 1; id <= 4; ++id) {
      Target(id).id = ServerId(id);
      Target(id).host = std::to_string(id);
      View(id) = {Presence::kAlive, Incarnation(1), "boot"};
      if (id == 4) continue;
      v1::Member& member = *group_.add_members();
      member.set_server(id);
      MakeActive(member, View(id));
    }
    Activate(group_);
    shape_.sizes[PgId(1)] = {};
  }

  PlacementTarget& Target(uint32_t id) { return shape_.targets[ServerId(id)]; }
  ServerView& View(uint32_t id) { return Target(id).view; }
  std::string Members() const {
    return absl::StrJoin(group_.members(), " ", [](std::string* text, const v1::Member& member) {
      *text += std::to_string(member.server());
      if (member.state() == v1::MEMBER_SYNCING) *text += ":syncing";
      if (member.state() == v1::MEMBER_LEAVING) *text += ":leaving";
      if (member.passed_by()) *text += ":passed";
    });
  }
  bool Step() {
    std::optional<v1::PlacementGroup> next =
        PlanMembers(group_, [this](ServerId id) { return View(id.value); });
    if (!next) {
      for (const v1::PlacementGroup& move : PlanMoves(shape_, MovePolicy())) next = move;
    }
    if (next) group_ = *next;
    return next.has_value();
  }
  // Plans and activates until nothing is left to do. No member catches up.
  std::string Settle() {
    Activate(group_);
    for (int steps = 0; Step(); ++steps) {
      if (steps == 10) return "it never comes to rest";
      Activate(group_);
    }
    return Members();
  }
  void CatchUp(uint32_t id) { group_ = PlanActivation(group_, ServerId(id), View(id)); }
  void MakeSlow(uint32_t id, Duration since = 0s) {
    View(id).slow = true;
    View(id).ailing_for = since;
  }

  std::map<PoolId, v1::Pool> pools_;
  v1::Pool& pool_ = pools_[PoolId(1)];
  IdTable<PgId, v1::PlacementGroup> groups_;
  v1::PlacementGroup& group_ = groups_[PgId(1)];
  ClusterShape shape_{&pools_, &groups_, {}, {}, {}};
};

TEST_F(SlowMembersTest, RuleC1ASlowMemberLeavesBeforeItIsPassedBy) {
  MakeSlow(3);
  ASSERT_TRUE(Step());
  EXPECT_EQ(Members(), "1 2 3:leaving:passed");
  EXPECT_FALSE(IsActivated(group_));
  EXPECT_FALSE(Step());
  EXPECT_EQ(Settle(), "1 2 3:syncing:passed");
  EXPECT_EQ(group_.activated_size(), 2);
}

TEST_F(SlowMembersTest, RuleC1ASlowMemberThatNeverConfirmsIsWaitedForUntilItsLeaseHasEnded) {
  MakeSlow(3);
  ASSERT_TRUE(Step());
  View(3).presence = Presence::kQuiet;
  EXPECT_FALSE(Step());
  View(3).presence = Presence::kGone;
  ASSERT_TRUE(Step());
  EXPECT_EQ(Members(), "1 2 3:syncing");
  View(3).presence = Presence::kAlive;
  EXPECT_EQ(Settle(), "1 2 3:syncing:passed");
}

TEST_F(SlowMembersTest, ItIsReplacedAfterTheGraceAndKeptUntilTheNewCopyIsComplete) {
  MakeSlow(1, 29s);
  EXPECT_EQ(Settle(), "1:syncing:passed 2 3");
  MakeSlow(1, 30s);
  EXPECT_EQ(Settle(), "1:syncing:passed 2 3 4:syncing");
  CatchUp(4);
  EXPECT_EQ(Settle(), "2 3 4");
}

TEST_F(SlowMembersTest, ItCatchesUpOnceItIsHeardAndNotSlow) {
  MakeSlow(1);
  Settle();
  View(1).slow = false;
  View(1).presence = Presence::kQuiet;
  EXPECT_EQ(Settle(), "1:syncing:passed 2 3");
  View(1).presence = Presence::kAlive;
  EXPECT_EQ(Settle(), "1:syncing 2 3");
}

TEST_F(SlowMembersTest, WithoutAPlaceForAnotherCopyItOnlyLosesItsPrimary) {
  MakeSlow(1, 1h);
  Target(4).total_bytes = 1000;
  EXPECT_EQ(Settle(), "2 1 3");
  Target(4).available_bytes = 1000;
  View(4).presence = Presence::kQuiet;
  EXPECT_EQ(Settle(), "2 1 3");
}

TEST_F(SlowMembersTest, SpeedNeverCostsAFailureDomain) {
  MakeSlow(1, 1h);
  Target(4).host = Target(2).host;
  EXPECT_EQ(Settle(), "2 1 3");
}

TEST_F(SlowMembersTest, AMemberTooManyOnOneHostIsNoSubstitute) {
  Target(4).host = Target(2).host;
  v1::Member& member = *group_.add_members();
  member.set_server(4);
  MakeActive(member, View(4));
  MakeSlow(1, 1h);
  const std::string members = Settle();
  EXPECT_TRUE(members == "2 1 3" || members == "3 1 4") << members;
}

TEST_F(SlowMembersTest, APassingByBeginsOnlyWithRoomToSpareAndThenGoesOn) {
  MakeSlow(1);
  for (uint32_t id = 2; id <= 4; ++id) Target(id).total_bytes = 1000;
  Target(4).available_bytes = 140;
  EXPECT_EQ(Settle(), "2 1 3");
  Target(4).available_bytes = 300;
  shape_.sizes[PgId(1)].bytes = 200;
  EXPECT_EQ(Settle(), "2 1 3");
  shape_.sizes[PgId(1)].bytes = 100;
  EXPECT_EQ(Settle(), "2 1:syncing:passed 3");
  Target(4).available_bytes = 140;
  EXPECT_EQ(Settle(), "2 1:syncing:passed 3");
}

TEST_F(SlowMembersTest, ItCatchesUpIfThePlaceForAnotherCopyIsLost) {
  MakeSlow(1);
  Settle();
  View(4).presence = Presence::kQuiet;
  EXPECT_EQ(Settle(), "1:syncing:passed 2 3");
  View(4).presence = Presence::kGone;
  EXPECT_EQ(Settle(), "1:syncing 2 3");
  CatchUp(1);
  EXPECT_EQ(Settle(), "2 3 1");
}

TEST_F(SlowMembersTest, AMemberThatWritesNeedStaysActiveUntilItsCopyHasMoved) {
  pool_.set_min_active(3);
  MakeSlow(1, 30s);
  EXPECT_EQ(Settle(), "2 1 3 4:syncing");
  CatchUp(4);
  EXPECT_EQ(Settle(), "2 3 4");
}

TEST_F(SlowMembersTest, TwoSlowMembersOfThreeBothStayActive) {
  Target(5) = Target(4);
  Target(5).id = ServerId(5);
  MakeSlow(1);
  MakeSlow(2);
  EXPECT_EQ(Settle(), "3 1 2");
}

TEST_F(SlowMembersTest, ASlowMemberThatIsNeededHoldsUpNoDrain) {
  MakeSlow(1, 1h);
  Target(3).draining = true;
  EXPECT_EQ(Settle(), "2 1 3 4:syncing");
  CatchUp(4);
  EXPECT_EQ(Settle(), "2 1 4");
}

TEST_F(SlowMembersTest, BalanceGivesASlowDiskNoPrimary) {
  shape_.targets.erase(ServerId(4));
  for (uint32_t id = 2; id <= 12; ++id) {
    (groups_[PgId(id)] = group_).set_id(id);
    shape_.sizes[PgId(id)] = {};
  }
  MakeSlow(1, 1h);
  std::vector<v1::PlacementGroup> moves;
  for (int steps = 0; !(moves = PlanMoves(shape_, MovePolicy())).empty(); ++steps) {
    ASSERT_LT(steps, 20);
    for (v1::PlacementGroup& move : moves) {
      EXPECT_NE(PrimaryOf(move)->server(), 1u);
      Activate(groups_[PgId(move.id())] = move);
    }
  }
  EXPECT_EQ(TargetLoads(shape_).PrimariesOf(group_, ServerId(3)), 6);
}

}  // namespace
}  // namespace cairn
