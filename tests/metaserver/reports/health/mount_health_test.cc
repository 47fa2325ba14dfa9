#include "metaserver/reports/health/mount_health.h"

#include "tests/metaserver/leader/disks/locked_cluster.h"

namespace cairn {
namespace {

using MountHealthTest = LockedCluster;

TEST_F(MountHealthTest, NamesTheMountThatCannotReachAServer) {
  const SessionId session(OpenSession("workstation"));
  const auto items = DiagnoseMounts(*state_.View(), {{session, {"no way to server 3"}}});
  ASSERT_EQ(items.size(), 1u);
  EXPECT_EQ(items.front().code(), "MOUNT_TROUBLE");
  EXPECT_EQ(items.front().subject(), "mount /mnt on workstation");
  EXPECT_EQ(items.front().text(), "no way to server 3");
}

TEST_F(MountHealthTest, AMountThatIsGoneHasNoTroubles) {
  const auto items = DiagnoseMounts(*state_.View(), {{SessionId(99), {"no way to server 3"}}});
  EXPECT_TRUE(items.empty());
}

TEST_F(MountHealthTest, AMountCannotSendCommandsToATerminal) {
  const SessionId session(OpenSession("workstation"));
  const auto items = DiagnoseMounts(*state_.View(), {{session, {"\x1b[2J gone"}}});
  EXPECT_EQ(items.at(0).text(), "?[2J gone");
}

TEST_F(MountHealthTest, ManyTroublesAreCounted) {
  const SessionId session(OpenSession("workstation"));
  const std::vector<std::string> sentences(250, "no way to server 3");
  const auto items = DiagnoseMounts(*state_.View(), {{session, sentences}});
  ASSERT_EQ(items.size(), 101u);
  EXPECT_EQ(items.back().text(), "150 more not shown");
}

TEST_F(MountHealthTest, ALossShowsForAnHourOnceForEachMountAndWithoutItsPaths) {
  v1::Command command;
  for (const char* text : {"it lost 1 file", "it lost 2 files"}) {
    v1::EventRecord& event = *command.mutable_note_repair()->add_events();
    event.set_code("WRITES_LOST");
    event.set_subject("mount /mnt on workstation");
    event.set_text(text);
    event.add_paths("/secret");
  }
  ASSERT_THAT(StatusOfPropose(command), IsOk());
  const uint64_t newest = LoadState(*state_.View())->next_event();
  const auto event = LoadRow<v1::EventRecord>(*state_.View(), schema::EventKey(newest));
  const int64_t lost_at = event->value_or(v1::EventRecord()).time().seconds();
  const auto items = DiagnoseLostWrites(*state_.View(), {lost_at + 3599});
  ASSERT_EQ(items.size(), 1u);
  EXPECT_EQ(items.front().code(), "WRITES_LOST");
  EXPECT_EQ(items.front().text(),
            "it lost 2 files; see `cairn events`, which also lists earlier losses");
  EXPECT_TRUE(DiagnoseLostWrites(*state_.View(), {lost_at + 3600}).empty());
}

}  // namespace
}  // namespace cairn
