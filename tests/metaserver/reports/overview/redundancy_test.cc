#include "metaserver/reports/overview/redundancy.h"

#include <gmock/gmock.h>

namespace cairn {
namespace {

TEST(RedundancyTest, GroupsAreCountedByTheCopiesThatCanServeAndLastCopiesByTheirDisk) {
  MapSnapshot map;
  map.pools[PoolId(1)].set_copies(2);
  ServersHealth servers;
  for (const uint32_t id : {1u, 2u}) {
    servers[ServerId(id)].view.presence = ServerView::Presence::kAlive;
  }
  servers[ServerId(3)].view.presence = ServerView::Presence::kGone;
  ClusterShape shape{&map.pools, &map.groups, {}, {}, {}};
  const auto add_group = [&](std::initializer_list<uint32_t> disks, uint64_t bytes) {
    const PgId id(static_cast<uint32_t>(map.groups.size()) + 1);
    map.groups[id].set_pool(1);
    for (const uint32_t disk : disks) {
      v1::Member& member = *map.groups[id].add_members();
      member.set_server(disk);
      member.set_state(v1::MEMBER_ACTIVE);
    }
    shape.sizes[id] = {1, bytes};
  };
  add_group({1, 2}, 1000);
  add_group({2, 3}, 100);
  add_group({3, 2}, 10);
  add_group({3}, 1);

  v1::Overview overview;
  AddRedundancy(map, servers, shape, overview);
  std::vector<std::string> rows;
  for (const auto& cell : overview.redundancy()) rows.push_back(cell.ShortDebugString());
  for (const auto& risk : overview.risks()) rows.push_back(risk.ShortDebugString());
  EXPECT_THAT(rows, ::testing::ElementsAre("wanted: 2 groups: 1 chunks: 1 bytes: 1",
                                           "wanted: 2 present: 1 groups: 2 chunks: 2 bytes: 110",
                                           "wanted: 2 present: 2 groups: 1 chunks: 1 bytes: 1000",
                                           "disk: 2 only_copy_bytes: 110"));
}

}  // namespace
}  // namespace cairn
