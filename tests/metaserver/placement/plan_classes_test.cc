#include <gtest/gtest.h>

#include <random>

#include "metaserver/placement/explain_wait.h"
#include "namespace/pools.h"
#include "tests/metaserver/placement/mixed_world.h"

namespace cairn {
namespace {

void ExpectThreeHosts(MixedWorld& world) {
  for (const auto& [id, group] : world.groups()) {
    std::set<std::string> hosts;
    for (const v1::Member& member : group.members()) {
      if (member.state() == v1::MEMBER_ACTIVE) hosts.insert(world.server(member.server()).host);
    }
    ASSERT_GE(hosts.size(), 3u) << group.ShortDebugString();
  }
}

TEST(PlanClassesTest, APoolMovesEachMisplacedCopyOnceAndStaysOnThreeHosts) {
  for (const uint32_t hosts : {3u, 4u, 7u}) {
    MixedWorld world(hosts);
    const auto misplaced = static_cast<uint64_t>(world.CopiesOn(1, "ssd"));
    world.pool(1).set_disk_class("hdd");
    world.SettleWithReports([&] { ExpectThreeHosts(world); });
    world.ExpectWhole(3);
    EXPECT_EQ(world.CopiesOn(1, "ssd"), 0) << hosts;
    EXPECT_LE(world.moved_bytes(), misplaced * MixedWorld::kGroupBytes * 11 / 10) << hosts;
  }
}

TEST(PlanClassesTest, CopiesAreAddedAndDroppedWithinTheClass) {
  MixedWorld world(4);
  world.pool(1).set_disk_class("ssd");
  for (const uint32_t copies : {4u, 1u, 3u}) {
    world.pool(1).set_copies(copies);
    world.SettleWithReports();
    world.ExpectWhole(copies);
    EXPECT_EQ(world.CopiesOn(1, "hdd"), 0) << copies;
  }
}

TEST(PlanClassesTest, ARepairStaysInTheClassAndSaysWhyItWaits) {
  MixedWorld world(4);
  world.pool(1).set_disk_class("ssd");
  world.SettleWithReports();
  world.Lose(1);
  world.SettleWithReports();
  world.ExpectWhole(3);
  world.Lose(3);
  world.SettleWithReports();
  EXPECT_EQ(world.CopiesOn(1, "hdd"), 0);
  EXPECT_EQ(ExplainWait(world.Shape(), world.groups().at(PgId(1)), world.policy_),
            "3 copies need 3 ssd disks, 2 of 4 are in service");
}

TEST(PlanClassesTest, MisplacedCopiesStayWhileTheClassIsTooSmall) {
  MixedWorld world(3);
  for (const uint32_t disk : {1u, 3u, 5u}) world.SetRoom(disk, 100 * MixedWorld::kGroupBytes);
  world.pool(1).set_disk_class("ssd");
  world.SettleWithReports();
  world.ExpectWhole(3);
  ExpectThreeHosts(world);
  EXPECT_GT(world.CopiesOn(1, "hdd"), 0);
  for (const uint32_t disk : {1u, 3u, 5u})
    EXPECT_GE(world.server(disk).available_bytes, 8 * MixedWorld::kGroupBytes);
  EXPECT_EQ(world.Progress(1).stuck_groups(), world.Progress(1).groups_left());
}

TEST(PlanClassesTest, APoolWithoutAClassMakesWayForOneWithAClass) {
  MixedWorld world(3);
  world.AddPool(2, 3);
  world.Fill(2, MixedWorld::kGroupBytes);
  for (const uint32_t disk : {1u, 3u, 5u}) world.SetRoom(disk, 160 * MixedWorld::kGroupBytes);
  world.pool(2).set_disk_class("ssd");
  world.SettleWithReports();
  EXPECT_EQ(world.CopiesOn(2, "hdd"), 0);
  EXPECT_LT(world.CopiesOn(1, "ssd"), world.CopiesOn(1, "hdd") / 10);
}

TEST(PlanClassesTest, ASlowMemberIsNotBypassedForADiskOfAnotherClass) {
  MixedWorld world(3);
  world.pool(1).set_disk_class("ssd");
  world.SettleWithReports();
  world.server(1).view.slow = true;
  world.server(1).view.ailing_for = 100s;
  world.SettleWithReports();
  world.ExpectWhole(3);
  EXPECT_EQ(world.CopiesOn(1, "hdd"), 0);
}

// MovingWorld checks that no plan drops a copy that is needed.
TEST(PlanClassesTest, RandomChangesAndFailuresComeToRestInTheClass) {
  for (uint32_t seed = 1; seed <= 12; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    MixedWorld world(5);
    for (int round = 0; round < 10; ++round) {
      world.pool(1).set_copies(2 + random() % 3);
      const std::string disk_class = std::array{"ssd", "hdd", ""}[random() % 3];
      SetClassOf(world.pool(1), disk_class);
      const auto disk = static_cast<uint32_t>(1 + random() % 10);
      for (auto steps = random() % 8; steps > 0; --steps) world.Step(random() % 2 == 0);
      world.Lose(disk);
      for (auto steps = random() % 8; steps > 0; --steps) world.Step(random() % 2 == 0);
      world.Return(disk);
    }
    world.SettleWithReports();
    world.ExpectWhole(world.pool(1).copies());
    EXPECT_EQ(world.Progress(1).groups_left(), 0u);
  }
}

}  // namespace
}  // namespace cairn
