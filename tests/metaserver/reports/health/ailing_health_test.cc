// Drives the leader's whole handling of hung, flapping and slow disks, up to what health says.
#include "metaserver/reports/health/ailing_health.h"

#include "common/cluster_version.h"
#include "metaserver/leader/disks/fence_watch.h"
#include "tests/metaserver/leader/disks/cluster_fixture.h"

namespace cairn {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class AilingHealthTest : public ClusterFixture {
 protected:
  std::vector<std::string> Named() {
    std::vector<v1::HealthItem> items;
    DiagnoseAiling(*Map(), LookAtServers(*Map(), *registry_), items);
    std::vector<std::string> named;
    named.reserve(items.size());
    for (const v1::HealthItem& item : items) named.push_back(item.code() + " " + item.subject());
    return named;
  }
  void ComeAndGo(const std::vector<uint32_t>& servers, int times) {
    for (int i = 0; i < times; ++i) {
      for (const uint32_t server : servers) Kill(server);
      Pass(5s);
      for (const uint32_t server : servers) servers_[server].running = true;
      Pass(5s);
    }
  }
  void MakeSlow(uint32_t server, v1::SpeedMeasure measure, uint64_t own, uint64_t peers) {
    v1::SlowFinding& finding = servers_[server].slow.emplace();
    finding.set_measure(measure);
    finding.set_own(own);
    finding.set_peers(peers);
  }
  std::string Text() {
    std::vector<v1::HealthItem> items;
    DiagnoseAiling(*Map(), LookAtServers(*Map(), *registry_), items);
    return items.size() == 1 ? items[0].text() : "";
  }
  int ReplacedGroups() {
    const auto map = Map();
    return static_cast<int>(std::ranges::count_if(
        map->groups, [](const auto& entry) { return entry.second.members_size() > 3; }));
  }
};

TEST_F(AilingHealthTest, AHungDiskIsNamedAndLeavesItsGroupsAfterItsLease) {
  Build(3, 3);
  servers_[2].hung_ms = 15'000;
  Pass(3s);
  EXPECT_THAT(Named(), ElementsAre("DISK_HUNG chunkserver 2"));
  EXPECT_EQ(ActiveGroups(2), Groups());
  Pass(3s);
  EXPECT_EQ(ActiveGroups(2), 0);
  EXPECT_THAT(Beat(1)->ailing(), ElementsAre(2));
  servers_[2].hung_ms = 0;
  Pass(1s);
  EXPECT_THAT(Named(), IsEmpty());
  EXPECT_THAT(Beat(1)->ailing(), IsEmpty());
}

TEST_F(AilingHealthTest, AHungDiskThatFallsSilentIsSimplyDown) {
  Build(3, 3);
  servers_[2].hung_ms = 15'000;
  Pass(6s);
  Kill(2);
  Pass(11s);
  EXPECT_THAT(Named(), IsEmpty());
}

TEST_F(AilingHealthTest, RuleL1AHungDiskHoldsUpFencesOnlyWhileItMayServeOrLacksThem) {
  Build(3, 3);
  servers_[1].fences_finished = servers_[3].fences_finished = 5;
  servers_[2].fences_known = 4;
  servers_[2].hung_ms = 15'000;
  Pass(2s);
  EXPECT_EQ(PassedFences(*Map(), *registry_), 0u);
  Pass(5s);
  EXPECT_EQ(PassedFences(*Map(), *registry_), 4u);
}

TEST_F(AilingHealthTest, AFlappingServerIsNamedAndReplacedUntilItStays) {
  Build(4, 3);
  ComeAndGo({2}, 2);
  EXPECT_THAT(Named(), IsEmpty());
  ComeAndGo({2}, 1);
  EXPECT_THAT(Named(), ElementsAre("SERVER_FLAPPING chunkserver 2"));
  EXPECT_THAT(Beat(1)->ailing(), ElementsAre(2));
  ComeAndGo({2}, 1);
  EXPECT_GT(ReplacedGroups(), 0);
  Pass(11s);
  EXPECT_THAT(Named(), IsEmpty());
}

TEST_F(AilingHealthTest, RestartsCountAsLeavings) {
  Build(3, 3);
  for (int i = 0; i < 3; ++i) {
    Kill(2);
    Pass(2s);
    ASSERT_THAT(Restart(2), IsOk());
    Pass(2s);
  }
  EXPECT_THAT(Named(), ElementsAre("SERVER_FLAPPING chunkserver 2"));
}

TEST_F(AilingHealthTest, NobodyIsBlamedWhenAllComeAndGoTogether) {
  Build(3, 3);
  ComeAndGo({1, 2, 3}, 5);
  EXPECT_THAT(Named(), IsEmpty());
}

TEST_F(AilingHealthTest, NobodyIsBlamedInMaintenance) {
  Build(3, 3);
  v1::Command command;
  command.mutable_set_server()->set_server(2);
  command.mutable_set_server()->set_state(v1::SERVER_MAINTENANCE);
  command.mutable_set_server()->mutable_maintenance_until()->set_seconds(clock_.WallNow().seconds +
                                                                         3600);
  ASSERT_THAT(StatusOfPropose(command), IsOk());
  ComeAndGo({2}, 5);
  EXPECT_THAT(Named(), IsEmpty());
}

TEST_F(AilingHealthTest, ANewLeaderHearsOfAHangButForgetsAProbation) {
  Build(4, 3);
  ComeAndGo({2}, 3);
  servers_[3].hung_ms = 15'000;
  RestartMetaserver();
  Pass(1s);
  EXPECT_THAT(Named(), ElementsAre("DISK_HUNG chunkserver 3"));
}

TEST_F(AilingHealthTest, ASlowDiskIsNamedWithItsFiguresAndPassedByAlsoByTheNextLeader) {
  Build(4, 3);
  MakeSlow(2, v1::SPEED_LINK, 1 << 20, 24 << 20);
  Pass(1s);
  EXPECT_THAT(Named(), ElementsAre("SERVER_SLOW chunkserver 2"));
  EXPECT_EQ(Text(),
            "on host2: its link transfers 1.0 MiB/s, while its peers reach at least 24.0 MiB/s; "
            "writes do not wait for it");
  EXPECT_EQ(ActiveGroups(2), 0);
  EXPECT_THAT(resources_->FetchMap({})->slow_disks(), ElementsAre(2));
  const uint64_t version = Map()->version;
  RestartMetaserver();
  Pass(20s);
  EXPECT_EQ(Map()->version, version);
  Kill(2);
  Pass(5s);
  EXPECT_THAT(Named(), IsEmpty());
}

TEST_F(AilingHealthTest, HealthSaysThatWritesWaitForASlowDiskThatCannotBeReplaced) {
  Build(3, 3);
  MakeSlow(2, v1::SPEED_READS, 100, 4000);
  Pass(1s);
  EXPECT_THAT(Text(), ::testing::StartsWith(fmt::format(
                          "on host2: its disk completes 100 reads per second, while "
                          "its peers reach at least 4000; writes still wait for it in {} ",
                          Groups())));
  EXPECT_THAT(Beat(1)->ailing(), IsEmpty());
}

TEST_F(AilingHealthTest, NoDiskIsSlowBeforeTheClusterVersionAllowsIt) {
  Build(4, 3, kDataPathClusterVersion - 1);
  MakeSlow(2, v1::SPEED_LINK, 1 << 20, 24 << 20);
  Pass(5s);
  EXPECT_THAT(Named(), IsEmpty());
}

TEST_F(AilingHealthTest, RuleC1ASlowDiskThatDoesNotConfirmItsLeavingLosesItsLease) {
  Build(4, 3);
  primaries_serve_ = false;
  MakeSlow(2, v1::SPEED_LINK, 1 << 20, 24 << 20);
  Pass(10s);  // Nobody has asked it yet.
  primaries_serve_ = true;
  leavers_confirm_ = false;
  Pass(4s);
  EXPECT_THAT(Beat(2), IsOk());
  Pass(2s);
  primaries_serve_ = false;
  EXPECT_THAT(Beat(2), StatusIs(ErrorCode::kUnavailable));
  const auto state = [this] {
    const v1::PlacementGroup group = GroupWith(1, 2);
    return FindMember(group, ServerId(2))->state();
  };
  EXPECT_EQ(state(), v1::MEMBER_LEAVING);
  Pass(4s);
  EXPECT_EQ(state(), v1::MEMBER_SYNCING);
}

}  // namespace
}  // namespace cairn
