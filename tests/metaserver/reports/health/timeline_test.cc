#include "metaserver/reports/health/timeline.h"

#include "namespace/rows/scan_rows.h"
#include "tests/common/require.h"
#include "tests/metaserver/leader/disks/cluster_fixture.h"

namespace cairn {
namespace {

class TimelineTest : public ClusterFixture {
 protected:
  TimelineTest() { Build(3, 3); }
  // The events that one tick adds.
  std::string Tick(Timeline& timeline) {
    const std::string from = schema::EventKey(state_.State().next_event() + 1);
    (void)timeline.Tick(ServerId(1)).ok();
    std::string text;
    const auto add = [&](std::string_view, const v1::EventRecord& event) {
      text += fmt::format("{} {};", event.code(), event.subject());
      return true;
    };
    RequireOk(ScanRows<v1::EventRecord>(*state_.View(), schema::kEventPrefix, from, add));
    return text;
  }

  Timeline timeline_{state_, *maps_, *registry_};
};

TEST_F(TimelineTest, AnOutageIsToldOnceEvenAcrossLeaders) {
  EXPECT_EQ(Tick(timeline_), "LEADER_ELECTED metaserver 1;");
  Kill(2);
  Pass(4s);
  EXPECT_EQ(Tick(timeline_), "SERVER_DOWN chunkserver 2;");
  EXPECT_EQ(Tick(timeline_), "");
  state_.serving_term = Term(2);
  Timeline next(state_, *maps_, *registry_);
  EXPECT_EQ(Tick(next), "LEADER_ELECTED metaserver 1;");
  RequireOk(Restart(2));
  EXPECT_EQ(Tick(next), "SERVER_UP chunkserver 2;");
  EXPECT_FALSE(state_.Has(schema::RepairKey()));
}

TEST_F(TimelineTest, AFullDiskIsToldOnceEvenAcrossLeadersAndSoIsItsRoom) {
  Tick(timeline_);
  servers_[2].available_bytes = 0;
  Pass(1s);
  EXPECT_EQ(Tick(timeline_), "DISK_FULL chunkserver 2;");
  state_.serving_term = Term(2);
  Timeline next(state_, *maps_, *registry_);
  EXPECT_EQ(Tick(next), "LEADER_ELECTED metaserver 1;");
  servers_[2].available_bytes = 500;
  Pass(1s);
  EXPECT_EQ(Tick(next), "DISK_HAS_ROOM chunkserver 2;");
}

TEST_F(TimelineTest, ADiskAtTheBrimLeavesOneEventUntilItHasHadRoomForAMinute) {
  Tick(timeline_);
  std::string events;
  for (uint64_t round = 0; round < 6; ++round) {
    servers_[2].available_bytes = round % 2;
    Pass(1s);
    events += Tick(timeline_);
  }
  for (int tick = 0; tick < 58; ++tick) events += Tick(timeline_);
  EXPECT_EQ(events, "DISK_FULL chunkserver 2;");
  EXPECT_EQ(Tick(timeline_), "DISK_HAS_ROOM chunkserver 2;");
}

TEST_F(TimelineTest, AnEventThatWasNotCommittedIsProposedAgain) {
  Tick(timeline_);
  Kill(2);
  Pass(4s);
  state_.FailWith(Status(ErrorCode::kUnavailable, "no majority"));
  EXPECT_EQ(Tick(timeline_), "");
  state_.FailWith(OkStatus());
  EXPECT_EQ(Tick(timeline_), "SERVER_DOWN chunkserver 2;");
}

}  // namespace
}  // namespace cairn
