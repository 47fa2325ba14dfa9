#include "metaserver/leader/disks/move_monitor.h"

#include "tests/common/require.h"
#include "tests/metaserver/leader/disks/cluster_fixture.h"

namespace cairn {
namespace {

class MoveMonitorTest : public ClusterFixture {
 protected:
  MoveMonitorTest() { group_bytes_ = 1; }

  int CountMembers(const std::function<bool(const v1::Member&)>& counts) {
    int count = 0;
    for (const auto& [id, group] : Map()->groups) {
      count += static_cast<int>(std::ranges::count_if(group.members(), counts));
    }
    return count;
  }
};

TEST_F(MoveMonitorTest, NoGroupIsLookedAtWhileNothingChanges) {
  Build(3, 3);
  Pass(10s);
  const uint64_t plans = moves_->plan_count();
  const uint64_t examined = monitor_->examined_groups();
  Pass(20s);
  EXPECT_EQ(moves_->plan_count(), plans);
  EXPECT_EQ(monitor_->examined_groups(), examined);
  servers_[1].available_bytes = 800;
  Pass(6s);
  EXPECT_GT(moves_->plan_count(), plans);
}

TEST_F(MoveMonitorTest, OnlyTheGroupsOfADiskThatFallsSilentAreExamined) {
  Build(8, 1);
  Pass(2s);
  const uint64_t examined = monitor_->examined_groups();
  Kill(2);
  Pass(2s);
  EXPECT_EQ(monitor_->examined_groups() - examined, Map()->GroupsOfDisk(ServerId(2)).size());
}

TEST_F(MoveMonitorTest, TheGraceIsASettingOfAFinalizedCluster) {
  Build(4, 3);
  v1::Command command;
  command.mutable_set_settings()->mutable_settings()->set_grace_seconds(8);
  RequireOk(StatusOfPropose(command));
  Pass(2s);
  Kill(2);
  const auto members = [this] { return CountMembers([](const v1::Member&) { return true; }); };
  Pass(7s);
  EXPECT_EQ(members(), 3 * Groups());
  Pass(2s);
  EXPECT_GT(members(), 3 * Groups());
}

TEST_F(MoveMonitorTest, ANewDiskIsShownWithWhatItLacks) {
  Build(3, 3);
  Pass(2s);
  EXPECT_EQ(registry_->rebalance().disks_size(), 0);
  RequireOk(Join(4));
  Pass(2s);
  const v1::Rebalance rebalance = registry_->rebalance();
  ASSERT_EQ(rebalance.disks_size(), 1);
  EXPECT_EQ(rebalance.disks(0).disk(), 4u);
  EXPECT_NEAR(rebalance.disks(0).wanted_groups(), Groups() * 0.75, 3);
  EXPECT_NEAR(static_cast<double>(rebalance.disks(0).bytes_left()), Groups() * 0.75, 4);
}

TEST_F(MoveMonitorTest, AFullDiskIsPassedByIfItsGroupsHaveRoomElsewhere) {
  Build(4, 2);
  Pass(2s);
  servers_[1].available_bytes = 0;
  Pass(3s);
  EXPECT_EQ(ActiveGroups(1), 0);
  EXPECT_FALSE(resources_->NearFull());
  EXPECT_TRUE(Beat(1)->has_room_elsewhere());
  EXPECT_FALSE(Beat(2)->has_room_elsewhere());
  servers_[1].available_bytes = 10;
  Pass(2s);
  const auto is_passed_by = [](const v1::Member& member) { return member.passed_by(); };
  EXPECT_GT(CountMembers(is_passed_by), 0);
  servers_[1].available_bytes = 500;
  Pass(2s);
  EXPECT_EQ(CountMembers(is_passed_by), 0);
}

TEST_F(MoveMonitorTest, AFullDiskThatNoOtherCanReplaceKeepsItsGroups) {
  Build(3, 3);
  Pass(2s);
  servers_[1].available_bytes = 0;
  Pass(3s);
  EXPECT_EQ(ActiveGroups(1), Groups());
  EXPECT_TRUE(resources_->NearFull());
  EXPECT_FALSE(Beat(1)->has_room_elsewhere());
}

TEST_F(MoveMonitorTest, MountsWriteThroughIfTheOtherDisksAreTooFullToTakeOver) {
  Build(4, 2);
  for (auto& [number, server] : servers_) server.available_bytes = 100;
  servers_[1].available_bytes = 40;
  Pass(3s);
  EXPECT_TRUE(resources_->NearFull());
  EXPECT_FALSE(Beat(1)->has_room_elsewhere());
}

TEST_F(MoveMonitorTest, ANewLeaderKeepsTheMovesUnderWay) {
  Build(3, 3);
  RequireOk(Join(4));
  Pass(2s);
  const auto is_syncing = [](const v1::Member& each) { return each.state() == v1::MEMBER_SYNCING; };
  ASSERT_GT(CountMembers(is_syncing), 0);
  const int updates = state_.group_updates();
  RestartMetaserver();
  Kill(4);
  Pass(3s);
  EXPECT_EQ(state_.group_updates(), updates);
}

TEST_F(MoveMonitorTest, TheGroupsOfAFinalizedClusterAreMadeFromAShortCommand) {
  Found(3);
  for (const uint32_t server : {1u, 2u, 3u, 4u}) RequireOk(Join(server));
  servers_[4].available_bytes = 300;
  for (auto& [number, server] : servers_) server.stored_bytes = 0;
  Pass(7s);
  size_t command_bytes = 0;
  state_.on_propose = [&](const v1::Command& command) { command_bytes = command.ByteSizeLong(); };
  RequireOk(Ensure());
  state_.on_propose = nullptr;
  EXPECT_LT(command_bytes, 4u * static_cast<size_t>(Groups()));
  EXPECT_NEAR(ActiveGroups(4), 0.3 * Groups(), 3) << "its part of the room";
  EXPECT_EQ(Group(1).activated(0).boot_id(), "boot-a");
}

}  // namespace
}  // namespace cairn
