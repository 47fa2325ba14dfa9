#include "metaserver/reports/health/setup_health.h"

#include "tests/common/require.h"
#include "tests/metaserver/leader/disks/cluster_fixture.h"

namespace cairn {
namespace {

class SetupHealthTest : public ClusterFixture {
 protected:
  SetupHealthTest() { Build(3, 3); }
  std::string Diagnosis() {
    const auto map = Map();
    std::vector<v1::HealthItem> items;
    DiagnoseSetup(*map, LookAtServers(*map, *registry_),
                  LookAtShape(*map, *registry_, clock_.WallNow()), items);
    std::string text;
    for (const auto& item : items) {
      text += fmt::format("{} {}: {}", item.code(), item.subject(), item.text());
    }
    return text;
  }
  void BeatAt(int64_t seconds) {
    v1::HeartbeatRequest request;
    request.set_server(2);
    request.set_incarnation(1);
    request.set_max_cluster_version(kMaxClusterVersion);
    request.mutable_time()->set_seconds(seconds);
    RequireOk(membership_->Heartbeat(request));
  }
  void JoinOnHost1(uint32_t port, const std::string& boot) {
    ++servers_[4].incarnation;
    servers_[4].boot = boot;
    v1::JoinRequest request = JoinRequestOf(4);
    request.mutable_frames()->set_host("host1");
    request.mutable_frames()->set_port(port);
    RequireOk(JoinWith(request, &servers_[4].id));
  }
};

TEST_F(SetupHealthTest, ADiskThatWasMountedAgainIsStillOnTheSameMachine) {
  v1::JoinRequest request = JoinRequestOf(4);
  request.mutable_frames()->set_host("host1");
  request.mutable_frames()->set_port(7411);
  request.set_boot_id("boot-a/1");
  RequireOk(JoinWith(request));
  EXPECT_EQ(Diagnosis(), "");
}

TEST_F(SetupHealthTest, AClockThatIsMinutesOffIsReported) {
  EXPECT_EQ(Diagnosis(), "") << "an older chunkserver does not tell its time";
  BeatAt(clock_.WallNow().seconds - 300);
  EXPECT_EQ(Diagnosis(),
            "CLOCK_SKEW chunkserver 2: on host2: its clock is 300 s behind the leading "
            "metaserver's; run NTP on both");
  BeatAt(INT64_MIN);
  EXPECT_THAT(Diagnosis(), ::testing::HasSubstr("behind"));
  BeatAt(clock_.WallNow().seconds + 30);
  EXPECT_EQ(Diagnosis(), "");
}

TEST_F(SetupHealthTest, TwoMachinesWithOneNameClashButTwoProcessesDoNot) {
  JoinOnHost1(7411, "boot-a");
  EXPECT_EQ(Diagnosis(), "");
  JoinOnHost1(7411, "boot-b");
  EXPECT_THAT(Diagnosis(), ::testing::StartsWith("HOST_CLASH chunkserver 4"));
  JoinOnHost1(7410, "boot-a");
  EXPECT_THAT(Diagnosis(), ::testing::HasSubstr("host1 is also used by chunkserver 1"));
  Kill(1);
  Pass(2s);
  EXPECT_EQ(Diagnosis(), "") << "a replacement may take the name";
}

TEST_F(SetupHealthTest, ADrainWithoutATargetIsStuckUntilOneJoins) {
  v1::Command drain;
  drain.mutable_set_server()->set_server(2);
  drain.mutable_set_server()->set_state(v1::SERVER_DRAINING);
  RequireOk(StatusOfPropose(drain));
  EXPECT_EQ(Diagnosis(),
            fmt::format("DRAIN_STUCK chunkserver 2: {} placement groups have no destination: 3 "
                        "copies need 3 chunkservers, 2 of 3 are in service; add a chunkserver, or "
                        "undrain this one",
                        Groups()));
  RequireOk(Join(4));
  EXPECT_EQ(Diagnosis(), "");
  servers_[4].available_bytes = 10;
  RequireOk(Beat(4));
  EXPECT_THAT(Diagnosis(), ::testing::HasSubstr("too full"));
}

}  // namespace
}  // namespace cairn
