#include "metaserver/reports/overview/activity.h"

#include <gmock/gmock.h>

#include "tests/metaserver/reports/overview/tree_rows.h"

namespace cairn::testing {
namespace {

void CountOn(InodeId inode, uint64_t operations, v1::ActivityReport& report) {
  report.set_interval_ms(1000);
  report.mutable_recent()->set_operations(report.recent().operations() + operations);
  v1::InodeActivity& each = *report.add_inodes();
  each.set_inode(inode.value);
  each.mutable_counts()->set_operations(operations);
}

TEST(ActivityTest, DirectoriesAddUpTheirFilesOverAllMountsAndOneRowHasTheRest) {
  TreeRows tree;
  const InodeId data = tree.Add(tree.Add(kRootInode, "home", S_IFDIR), "data", S_IFDIR);
  MountReports reports;
  CountOn(tree.Add(data, "file", S_IFREG), 30, reports[SessionId(1)]);
  CountOn(kRootInode, 7, reports[SessionId(1)]);
  CountOn(data, 20, reports[SessionId(2)]);
  CountOn(InodeId(999), 5, reports[SessionId(2)]);

  v1::GetActivityResponse activity;
  AddDirectoryActivity(*tree.View(), reports, activity);
  std::vector<std::pair<std::string, double>> rows;
  for (const auto& row : activity.directories()) {
    rows.emplace_back(row.path(), row.rates().operations_per_second());
  }
  using ::testing::Pair;
  EXPECT_THAT(rows, ::testing::ElementsAre(Pair("/home/data", 50), Pair("/", 7), Pair("", 5)));
}

TEST(ActivityTest, ADiskThatIsDownDoesNothingWhateverItSaidLast) {
  v1::GetStatusResponse status;
  ServersHealth servers;
  for (const uint32_t id : {1u, 2u}) {
    v1::ChunkserverStatus& disk = *status.add_chunkservers();
    disk.set_server(id);
    disk.set_up(id == 1);
    CountOn(InodeId(), 10, servers[ServerId(id)].counters.activity);
  }
  const v1::GetActivityResponse activity = ListActivity(status, {}, servers);
  EXPECT_EQ(activity.disks(0).rates().operations_per_second(), 10);
  EXPECT_EQ(activity.disks(1).rates().operations_per_second(), 0);
}

TEST(ActivityTest, AHungMountShowsItsCallsAndAnOlderReleaseHasNoLatency) {
  v1::GetStatusResponse status;
  status.add_sessions()->set_session(1);
  status.add_sessions()->set_session(2);
  MountReports reports;
  reports[SessionId(1)].set_timed_calls(0);
  reports[SessionId(1)].set_waiting_calls(3);
  CountOn(InodeId(), 10, reports[SessionId(2)]);
  const v1::GetActivityResponse activity = ListActivity(status, reports, {});
  EXPECT_EQ(activity.mounts(0).latency().waiting_calls(), 3u);
  EXPECT_FALSE(activity.mounts(1).has_latency());
}

}  // namespace
}  // namespace cairn::testing
