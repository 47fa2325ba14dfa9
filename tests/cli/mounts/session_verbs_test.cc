// 'cairn session'.
#include "tests/cli/fleet_test.h"

namespace cairn {
namespace {

using testing::HasSubstr;

class SessionVerbsTest : public FleetTest {
 protected:
  void SetUp() override {
    for (const int number : {1, kLeader, 3}) {
      group_.Change(number, [](FakeMember& member) {
        v1::SessionStatus& session = *member.status.add_sessions();
        session.set_session(5);
        session.set_host("desk");
        session.set_mount_point("/mnt");
        session.set_silent_ms(1234);
        session.set_open_files(2);
        session.set_locks(3);
      });
    }
  }
};

TEST_F(SessionVerbsTest, LsTellsWhatEachMountHas) {
  EXPECT_EQ(Ask({"session", "ls"}), 0) << err_.str();
  EXPECT_THAT(out_.str(), HasSubstr("5        desk  /mnt"));
  EXPECT_THAT(out_.str(), HasSubstr("1.2 s   2           3      0"));
  EXPECT_EQ(Ask({"session", "ls", "--json"}), 0);
  EXPECT_THAT(out_.str(), HasSubstr("{\"from_leader\":true,\"sessions\":[{\"session\":\"5\""));
}

TEST_F(SessionVerbsTest, WithoutALeaderNobodyHearsTheMounts) {
  LoseLeader();
  EXPECT_EQ(Ask({"session", "ls"}), 0) << err_.str();
  EXPECT_THAT(out_.str(), HasSubstr("?       ?           3      ?"));
}

TEST_F(SessionVerbsTest, EvictNamesTheMountItShutsOut) {
  uint64_t evicted = 0;
  group_.on_evict_session = [&evicted](const v1::EvictSessionRequest& request) {
    evicted = request.session();
    return request.session() == 5 ? OkStatus() : Status(ErrorCode::kNotFound, "no session 6");
  };
  EXPECT_EQ(Ask({"session", "evict", "5"}), 0) << err_.str();
  EXPECT_EQ(evicted, 5u);
  EXPECT_THAT(out_.str(), HasSubstr("session 5 is evicted"));
  EXPECT_EQ(Ask({"session", "evict", "6"}), 3);
  EXPECT_THAT(err_.str(), HasSubstr("no session 6"));
  EXPECT_EQ(Ask({"session", "evict"}), 2);
}

}  // namespace
}  // namespace cairn
