#include "metaserver/reports/health/disk_status.h"

#include <gtest/gtest.h>

#include <initializer_list>

namespace cairn {
namespace {

// Three disks that are up, and one pool of two copies.
class DiskStatusTest : public ::testing::Test {
 protected:
  DiskStatusTest() {
    map_.pools[PoolId(1)].set_copies(2);
    for (uint32_t disk = 1; disk <= 3; ++disk) {
      map_.servers[ServerId(disk)].set_id(disk);
      servers_[ServerId(disk)].view.presence = ServerView::Presence::kAlive;
    }
  }

  v1::PlacementGroup& AddGroup(uint32_t id, std::initializer_list<uint32_t> active,
                               std::initializer_list<uint32_t> syncing = {}) {
    v1::PlacementGroup& group = map_.groups[PgId(id)];
    group.set_id(id);
    group.set_pool(1);
    const auto add = [&](uint32_t disk, v1::MemberState state) {
      v1::Member& member = *group.add_members();
      member.set_server(disk);
      member.set_state(state);
    };
    for (const uint32_t disk : active) add(disk, v1::MEMBER_ACTIVE);
    for (const uint32_t disk : syncing) add(disk, v1::MEMBER_SYNCING);
    return group;
  }
  void ReportBytes(uint32_t disk, uint32_t group, uint64_t bytes) {
    v1::GroupUsage& usage = servers_[ServerId(disk)].counters.usage.emplace_back();
    usage.set_group(group);
    usage.set_bytes(bytes);
  }
  v1::GetStatusResponse Describe() const {
    v1::GetStatusResponse status;
    DescribeDisksAndGroups(map_, servers_, status);
    return status;
  }

  MapSnapshot map_;
  ServersHealth servers_;
};

TEST_F(DiskStatusTest, ActiveMembersHoldWhatThePrimaryReports) {
  AddGroup(1, {1, 2}, {3});
  ReportBytes(/*disk=*/1, /*group=*/1, 100);
  ReportBytes(/*disk=*/2, /*group=*/1, 7);  // It was the primary before.
  const v1::GetStatusResponse status = Describe();
  ASSERT_EQ(status.chunkservers_size(), 3);
  EXPECT_EQ(status.chunkservers(0).primary_groups(), 1u);
  EXPECT_EQ(status.chunkservers(0).stored_bytes(), 100u);
  EXPECT_EQ(status.chunkservers(1).stored_bytes(), 100u);
  EXPECT_EQ(status.chunkservers(2).stored_bytes(), 0u);
  EXPECT_EQ(status.chunkservers(2).syncing_groups(), 1u);
}

TEST_F(DiskStatusTest, ALostGroupIsUnavailableAndCountsForNoDisk) {
  AddGroup(1, {1, 2});
  AddGroup(2, {1}, {2});
  AddGroup(3, {}, {3}).set_lost(true);
  const v1::GetStatusResponse status = Describe();
  EXPECT_EQ(status.groups(), 3u);
  EXPECT_EQ(status.full_groups(), 1u);
  EXPECT_EQ(status.reduced_groups(), 1u);
  EXPECT_EQ(status.unavailable_groups(), 1u);
  EXPECT_EQ(status.chunkservers(0).active_groups(), 2u);
  EXPECT_EQ(status.chunkservers(2).syncing_groups(), 0u);
}

}  // namespace
}  // namespace cairn
