#include "metaserver/placement/rebalance_progress.h"

#include "metaserver/cluster/cluster_shape.h"
#include "tests/common/require.h"
#include "tests/metaserver/cluster/cluster_fixture.h"

namespace cairn {
namespace {

class RebalanceProgressTest : public ClusterFixture {
 protected:
  v1::Rebalance Estimate() {
    const auto map = Map();
    ClusterShape shape = LookAtShape(*map, *registry_, clock_.WallNow());
    for (const auto& [id, group] : map->groups) shape.sizes[id] = {1, 100};
    return EstimateRebalance(shape, MovePolicy());
  }
};

TEST_F(RebalanceProgressTest, ANewDiskIsShownWithItsShareUnlessARepairComesFirst) {
  Build(3, 3);
  EXPECT_EQ(Estimate().disks_size(), 0);
  RequireOk(Join(4));
  RequireOk(Beat(4));
  const v1::Rebalance planned = Estimate();
  ASSERT_EQ(planned.disks_size(), 1);
  EXPECT_EQ(planned.disks(0).disk(), 4u);
  EXPECT_EQ(planned.disks(0).wanted_groups(), static_cast<uint32_t>(Groups() * 3 / 4));
  EXPECT_EQ(planned.disks(0).bytes_left(), uint64_t{100} * planned.disks(0).wanted_groups());
  Pass(1s);
  EXPECT_EQ(Estimate().disks_size(), 1) << "while the first copies are being made";
  Kill(1);
  Pass(4s);
  EXPECT_EQ(Estimate().disks_size(), 0);
}

}  // namespace
}  // namespace cairn
