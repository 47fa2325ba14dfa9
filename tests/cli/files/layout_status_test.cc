#include "common/cluster_version.h"
#include "tests/cli/files/sample_layouts.h"
#include "tests/cli/fleet_test.h"

namespace cairn {
namespace {

using testing::HasSubstr;

class LayoutStatusTest : public FleetTest {
 protected:
  LayoutStatusTest() {
    group_.layout_status = SampleLayoutStatus();
    group_.Change(kLeader, [](FakeMember& member) {
      member.status.set_cluster_version(kMovesClusterVersion);
      member.status.add_pools()->set_id(1);
      member.status.add_pools()->set_id(2);
      member.repair.mutable_settings()->set_grace_seconds(90);
      member.repair.mutable_settings()->set_moves_paused(true);
    });
    group_.on_set_settings = [this](const v1::SetSettingsRequest& request) {
      settings_ = request.settings();
      return OkStatus();
    };
    AddServer(1);
  }

  v1::Settings settings_;
};

TEST_F(LayoutStatusTest, ShowsThePoolsAsTextAndJson) {
  EXPECT_EQ(Ask({"layout", "status"}), 0);
  EXPECT_THAT(out_.str(), HasSubstr("4+2 on hdd"));
  EXPECT_EQ(Ask({"layout", "status", "--json"}), 0);
  EXPECT_THAT(out_.str(), HasSubstr(R"("saved_bytes":"6291456")"));
}

TEST_F(LayoutStatusTest, PauseAndResumeKeepTheOtherSettings) {
  EXPECT_EQ(Ask({"layout", "pause"}), 0);
  EXPECT_EQ(settings_.ShortDebugString(), "grace_seconds: 90 moves_paused: true");
  EXPECT_EQ(Ask({"layout", "resume"}), 0);
  EXPECT_EQ(settings_.ShortDebugString(), "grace_seconds: 90");
}

TEST_F(LayoutStatusTest, AnOlderClusterIsToldToUpgrade) {
  group_.Change(kLeader, [](FakeMember& member) { member.status.set_cluster_version(3); });
  for (const char* command : {"status", "pause", "resume"}) {
    EXPECT_NE(Ask({"layout", command}), 0);
    EXPECT_THAT(err_.str(), HasSubstr("needs cluster version 4"));
  }
}

TEST_F(LayoutStatusTest, DfShowsThePoolsIfTheLeaderReportsThem) {
  EXPECT_EQ(Ask({"df"}), 0);
  EXPECT_THAT(out_.str(), HasSubstr("space saved by coding: 6.0 MiB\n"));
  EXPECT_EQ(Ask({"df", "--json"}), 0);
  EXPECT_THAT(out_.str(), HasSubstr(R"("saved_bytes":"6291456")"));
  group_.layout_status = Fail(ErrorCode::kUnimplemented, "unknown method");
  EXPECT_EQ(Ask({"df"}), 0);
  EXPECT_THAT(out_.str(), testing::Not(HasSubstr("POOL")));
}

}  // namespace
}  // namespace cairn
