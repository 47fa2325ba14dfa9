#include "metaserver/cluster/timeline.h"

#include "namespace/rows/scan_rows.h"
#include "tests/common/require.h"
#include "tests/metaserver/cluster/cluster_fixture.h"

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
