#include "metaserver/placement/disk_ranking.h"

#include <gtest/gtest.h>

#include <random>

#include "tests/common/test_seed.h"

namespace cairn {
namespace {

std::vector<PlacementTarget> DisksInRacks(uint32_t count, uint32_t per_rack) {
  std::vector<PlacementTarget> disks(count);
  for (uint32_t i = 0; i < count; ++i) {
    disks[i].id = ServerId(i + 1);
    disks[i].host = "host" + std::to_string(i / 4);
    disks[i].rack = per_rack == 0 ? "" : "rack" + std::to_string(i / per_rack);
  }
  return disks;
}

TEST(DiskRanking, ChoosesAsALookAtEveryDiskWould) {
  std::mt19937 random(TestSeed());
  for (const uint32_t per_rack : {0u, 8u, 24u, 48u}) {
    const std::vector<PlacementTarget> disks = DisksInRacks(48, per_rack);
    std::vector<double> loads(disks.size());
    DiskRanking ranking;
    for (const PlacementTarget& disk : disks) ranking.Set(disk, 0);
    for (int round = 0; round < 200; ++round) {
      const size_t changed = random() % disks.size();
      ranking.Set(disks[changed], loads[changed] = static_cast<double>(random() % 10));
      const std::vector neighbours = {&disks[random() % 48], &disks[random() % 48]};
      const auto is_allowed = [&](const PlacementTarget& disk) { return disk.id.value % 5 != 0; };
      const auto rank_of = [&](const PlacementTarget& disk) {
        return std::pair(NearnessOf(disk, *neighbours[0]) + NearnessOf(disk, *neighbours[1]),
                         loads[disk.id.value - 1]);
      };
      const DiskRanking::Choice best = ranking.Best(neighbours, is_allowed);
      ASSERT_TRUE(best.disk != nullptr && is_allowed(*best.disk));
      ASSERT_EQ(best.nearness, rank_of(*best.disk).first);
      for (const PlacementTarget& disk : disks) {
        ASSERT_TRUE(!is_allowed(disk) || rank_of(*best.disk) <= rank_of(disk));
      }
    }
  }
}

TEST(DiskRanking, LooksAtAFewOfTenThousandAlsoIfOneRackIsTheEmptiest) {
  const std::vector<PlacementTarget> disks = DisksInRacks(9999, 3333);
  DiskRanking ranking;
  for (const PlacementTarget& disk : disks) ranking.Set(disk, disk.rack == "rack0" ? 0 : 1);
  int looked_at = 0;
  const std::vector neighbours = {&disks[0], &disks[5000]};
  const auto best =
      ranking.Best(neighbours, [&](const PlacementTarget&) { return ++looked_at > 0; });
  EXPECT_EQ(best.disk->rack, "rack2");
  EXPECT_LE(looked_at, 12);
}

}  // namespace
}  // namespace cairn
