#include "metaserver/placement/pool_progress.h"

#include <gtest/gtest.h>

#include "tests/metaserver/placement/mixed_world.h"

namespace cairn {
namespace {

TEST(PoolProgressTest, CountsTheBytesOfMisplacedAndMissingCopies) {
  MixedWorld world(4);
  EXPECT_EQ(world.Progress(1).groups_left(), 0u);
  EXPECT_EQ(world.Progress(1).bytes(), world.groups().size() * MixedWorld::kGroupBytes);
  world.pool(1).set_disk_class("ssd");
  EXPECT_TRUE(HasAllCopies(world.Shape(), world.pool(1)));
  world.pool(1).set_copies(4);
  EXPECT_FALSE(HasAllCopies(world.Shape(), world.pool(1)));
  const uint64_t copies = world.groups().size() + static_cast<uint64_t>(world.CopiesOn(1, "hdd"));
  EXPECT_EQ(world.Progress(1).bytes_left(), copies * MixedWorld::kGroupBytes);
  EXPECT_EQ(world.Progress(1).stuck_groups(), 0u);
  world.SettleWithReports();
  EXPECT_EQ(world.Progress(1).groups_left(), 0u);
}

TEST(PoolProgressTest, SurplusCopiesAreLeftToChangeAndNeedNoCopying) {
  MixedWorld world(3);
  world.pool(1).set_copies(2);
  EXPECT_EQ(world.Progress(1).groups_left(), world.groups().size());
  EXPECT_EQ(world.Progress(1).bytes_left(), 0u);
}

TEST(PoolProgressTest, SaysThatAClassHasTooFewDisks) {
  MixedWorld world(3);
  world.pool(1).set_disk_class("ssd");
  world.server(1).disk_class = "hdd";
  world.SettleWithReports();
  EXPECT_EQ(world.Progress(1).stuck_groups(), world.groups().size());
  EXPECT_EQ(world.Progress(1).stuck_reason(), "3 copies need 3 ssd disks, 2 are in service");
  PlacementTarget& full = world.server(2);
  full.disk_class = "ssd";
  full.full = full.view.slow = full.skip_grace = true;
  full.available_bytes = 0;
  EXPECT_EQ(world.Progress(1).stuck_reason(), "the other ssd disks are too full or in maintenance");
}

}  // namespace
}  // namespace cairn
