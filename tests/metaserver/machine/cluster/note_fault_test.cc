#include "tests/metaserver/leader/disks/stamped_cluster.h"

namespace cairn {
namespace {

class NoteFaultTest : public StampedCluster {
 protected:
  ErrorCode Apply(const v1::Command& command) {
    return static_cast<ErrorCode>(state_.ProposeAndWait(command)->code());
  }
};

TEST_F(NoteFaultTest, ItAndTheNewFieldsOfAJoinNeedVersion3) {
  Found(3, kFaultRecordsClusterVersion - 1);
  v1::Command command;
  command.mutable_note_fault()->set_newer_disk("disk 1");
  EXPECT_EQ(Apply(command), ErrorCode::kNotSupported);
  command.mutable_join_server()->set_disk_uuid("disk");
  command.mutable_join_server()->set_stamp_token(7);
  EXPECT_EQ(Apply(command), ErrorCode::kNotSupported);
  command.mutable_join_server()->set_stamp_token(0);
  command.mutable_join_server()->set_damage("bad log");
  EXPECT_EQ(Apply(command), ErrorCode::kNotSupported);
}

TEST_F(NoteFaultTest, TheEndOfEarlierDamageDoesNotEndLaterDamage) {
  BuildStamped(3);
  for (int start = 0; start < 2; ++start) {
    disks_[1].set_damage("bad log");
    ASSERT_THAT(Start(disks_[1]), IsOk());
  }
  v1::Command command;
  v1::NoteFaultCommand::DamageEnded& ended = *command.mutable_note_fault()->mutable_damage_ended();
  ended.set_server(1);
  ended.set_incarnation(2);
  ASSERT_EQ(Apply(command), ErrorCode::kOk);
  EXPECT_TRUE(Map()->FindServer(ServerId(1))->has_damage());
  ended.set_incarnation(3);
  ASSERT_EQ(Apply(command), ErrorCode::kOk);
  EXPECT_FALSE(Map()->FindServer(ServerId(1))->has_damage());
}

TEST_F(NoteFaultTest, OfTwoCopiesThatPassedTheLeaderOnlyTheFirstJoins) {
  BuildStamped(3);
  v1::Command command;
  v1::JoinServerCommand& join = *command.mutable_join_server();
  join.set_disk_uuid(disks_[1].disk_uuid());
  join.set_incarnation(2);
  join.set_replaced_token(disks_[1].stamp().token());
  join.set_stamp_token(100);
  EXPECT_EQ(Apply(command), ErrorCode::kOk);
  join.set_stamp_token(200);
  EXPECT_EQ(Apply(command), ErrorCode::kBusy);
}

}  // namespace
}  // namespace cairn
