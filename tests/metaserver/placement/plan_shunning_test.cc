// Also tests what the other planners make of disks that hang or are on probation.
#include "metaserver/placement/plan_shunning.h"

#include <gmock/gmock.h>

#include "tests/metaserver/placement/moving_world.h"

namespace cairn {
namespace {

// It has one group, whose members are the servers 1, 2 and 3 in this order. Server 4 is free.
class AilingPlansTest : public ::testing::Test {
 protected:
  using Presence = ServerView::Presence;

  AilingPlansTest() {
    pools_[PoolId(1)].set_copies(3);
    pools_[PoolId(1)].set_min_active(2);
    group_.set_id(1);
    group_.set_pool(1);
    group_.set_epoch(1);
    for (uint32_t id = 1; id <= 4; ++id) {
      shape_.targets[ServerId(id)].id = ServerId(id);
      View(id) = {Presence::kAlive, Incarnation(1), "boot"};
      if (id == 4) continue;
      group_.add_members()->set_server(id);
      MakeActive(Member(id), View(id));
    }
    Activate(group_);
  }

  ServerView& View(uint32_t id) { return shape_.targets.at(ServerId(id)).view; }
  v1::Member& Member(uint32_t id) { return *group_.mutable_members(static_cast<int>(id) - 1); }
  void Drop(uint32_t id, Presence presence) {
    MakeInactive(Member(id), v1::MEMBER_SYNCING);
    View(id).presence = presence;
    Activate(group_);
  }
  std::optional<v1::PlacementGroup> Members() {
    return PlanMembers(group_, [this](ServerId id) { return View(id.value); });
  }
  std::vector<v1::PlacementGroup> Moves() { return PlanMoves(shape_, MovePolicy()); }
  bool Shuns(uint32_t id) { return PlanShunning(shape_).contains(ServerId(id)); }

  std::map<PoolId, v1::Pool> pools_;
  IdTable<PgId, v1::PlacementGroup> groups_;
  v1::PlacementGroup& group_ = groups_[PgId(1)];
  ClusterShape shape_{&pools_, &groups_, {}, {}, {}};
};

TEST_F(AilingPlansTest, AHungDiskIsShunnedOnlyWhileItIsActive) {
  View(1).hung = View(1).shunned_for_hang = true;
  EXPECT_TRUE(Shuns(1));
  Drop(1, Presence::kAlive);
  EXPECT_FALSE(Shuns(1));
}

TEST_F(AilingPlansTest, NothingChangesWhenAllDisksHang) {
  for (uint32_t id = 1; id <= 4; ++id) {
    View(id).hung = true;
    View(id).ailing_for = 1h;
  }
  EXPECT_THAT(PlanShunning(shape_), ::testing::IsEmpty());
  EXPECT_FALSE(Members().has_value());
  EXPECT_TRUE(Moves().empty());
}

TEST_F(AilingPlansTest, TheOnlyActiveCopyIsNeverShunned) {
  Drop(2, Presence::kAlive);
  Drop(3, Presence::kAlive);
  View(1).hung = true;
  EXPECT_FALSE(Shuns(1));
}

TEST_F(AilingPlansTest, ADiskThatWritesNeedIsShunnedOncePerHang) {
  Drop(3, Presence::kGone);
  View(1).hung = true;
  EXPECT_TRUE(Shuns(1));
  View(1).shunned_for_hang = true;
  EXPECT_FALSE(Shuns(1));
}

TEST_F(AilingPlansTest, RuleC1AHungMemberThatLeavesIsWaitedForUntilItsLeaseHasEnded) {
  MakeInactive(Member(3), v1::MEMBER_LEAVING);
  View(3).hung = true;
  EXPECT_TRUE(Shuns(3));
  EXPECT_FALSE(Members().has_value());
  View(3).presence = Presence::kGone;
  EXPECT_EQ(Members().value().members(2).state(), v1::MEMBER_SYNCING);
}

TEST_F(AilingPlansTest, RuleC3AnAilingDiskIsTheSourceOnlyIfNoOtherHasEverything) {
  for (uint32_t id = 1; id <= 3; ++id) View(id).incarnation = Incarnation(2);
  View(1).probation = 10s;
  EXPECT_EQ(PrimaryOf(Members().value())->server(), 2u);
  View(2).boot_id = View(3).boot_id = "after a power cut";
  EXPECT_EQ(PrimaryOf(Members().value())->server(), 1u);
}

TEST_F(AilingPlansTest, AnAilingDiskIsReplacedAfterTheGraceAndKeptUntilThatIsDone) {
  Drop(1, Presence::kAlive);
  View(1).hung = true;
  View(1).ailing_for = 29s;
  EXPECT_TRUE(Moves().empty());
  View(1).ailing_for = 30s;
  group_ = Moves().at(0);
  EXPECT_EQ(group_.members_size(), 4);
  EXPECT_TRUE(Moves().empty());
  group_ = PlanActivation(group_, ServerId(4), View(4));
  EXPECT_EQ(FindMember(Moves().at(0), ServerId(1)), nullptr);
}

TEST_F(AilingPlansTest, ADiskOnProbationTakesOnlyAGroupThatCannotWrite) {
  View(4).probation = 10s;
  Drop(3, Presence::kGone);
  shape_.targets.at(ServerId(3)).silence = 1h;
  EXPECT_TRUE(Moves().empty());
  Drop(2, Presence::kGone);
  EXPECT_NE(FindMember(Moves().at(0), ServerId(4)), nullptr);
}

TEST_F(AilingPlansTest, ADiskOnProbationThatIsNeededDoesNotLeadAgain) {
  Drop(1, Presence::kAlive);
  View(1).probation = 10s;
  EXPECT_EQ(PrimaryOf(PlanActivation(group_, ServerId(1), View(1)))->server(), 2u);
}

TEST(AilingMoves, AnActiveDiskOnProbationGivesUpNoCopyBeforeItsReplacementIsWhole) {
  for (const uint32_t copies : {1u, 3u}) {
    MovingWorld world(4, copies);
    world.Settle();
    world.server(2).view.probation = 10s;
    world.server(2).view.ailing_for = 30s;
    world.Settle();
    world.ExpectWhole(copies);
    EXPECT_EQ(world.Memberships(2), 0);
  }
}

}  // namespace
}  // namespace cairn
