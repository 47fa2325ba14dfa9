#include "metaserver/leader/disks/damaged_disks.h"

#include "tests/metaserver/leader/disks/stamped_cluster.h"

namespace cairn {
namespace {

using ::testing::HasSubstr;
using RuleC3DamagedDisks = StampedCluster;

TEST_F(RuleC3DamagedDisks, AfterAPowerCutOfAllTheLowestSoundDiskIsTheSource) {
  BuildStamped(3);
  disks_[1].set_damage("bad log");
  CutPower();
  Run(5s);
  EXPECT_EQ(CountActive(1), 0);
  EXPECT_EQ(CountActive(2), Groups());
  EXPECT_THAT(Health("DISK_DAMAGED"), HasSubstr("warning chunkserver 1: on host1: bad log"));
  EXPECT_EQ(CountEvents("DISK_DAMAGED"), 1);
  CatchUp();
  EXPECT_EQ(Health("DISK_DAMAGED"), "");
  EXPECT_EQ(CountEvents("DAMAGED_COPY_USED"), 0);
}

TEST_F(RuleC3DamagedDisks, ItIsNoSourceAfterFurtherStartsEvenWithItsPageCache) {
  BuildStamped(3);
  SwitchOff(2);
  SwitchOff(3);
  disks_[1].set_damage("bad log");
  ASSERT_THAT(Start(disks_[1]), IsOk());
  ASSERT_EQ(disks_[1].damage(), "");
  StartMetaserver();
  ASSERT_THAT(Start(disks_[1]), IsOk());
  for (int beat = 0; beat < 100; ++beat) {
    clock_.Advance(500ms);
    ASSERT_THAT(Heartbeat(disks_[1]), IsOk());
    Look();
  }
  EXPECT_EQ(CountActive(1), 0);
  EXPECT_NE(Health("DISK_DAMAGED"), "");
}

TEST_F(RuleC3DamagedDisks, OnceItIsEqualItIsASourceAgain) {
  BuildStamped(3);
  disks_[1].set_damage("bad log");
  ASSERT_THAT(Start(disks_[1]), IsOk());
  Run(1s);
  CatchUp();
  CutPower();
  Run(5s);
  EXPECT_EQ(CountActive(1), Groups());
}

TEST_F(RuleC3DamagedDisks, TheOnlyCopyServesAndTheLossIsToldUntilAScrubIsOrdered) {
  BuildStamped(1);
  const int groups = CountActive(1);
  disks_[1].set_damage("bad log");
  ASSERT_THAT(Start(disks_[1]), IsOk());
  Run(5s);
  EXPECT_EQ(CountActive(1), groups);
  for (const auto& [id, group] : Map()->groups) {
    EXPECT_EQ(group.power_lost_epoch() != 0, FindMember(group, ServerId(1)) != nullptr);
  }
  EXPECT_EQ(CountEvents("DAMAGED_COPY_USED"), 1);
  ASSERT_THAT(Start(disks_[1]), IsOk());
  Run(5s);
  EXPECT_THAT(Health("DISK_DAMAGED"), HasSubstr("error chunkserver 1"));
  EXPECT_THAT(Health("DISK_DAMAGED"), HasSubstr(fmt::format(" {} placement groups", groups)));
  v1::Command scrub;
  scrub.mutable_start_scrub()->set_server(1);
  ASSERT_THAT(StatusOfPropose(scrub), IsOk());
  Run(1s);
  EXPECT_EQ(Health("DISK_DAMAGED"), "");
}

TEST_F(RuleC3DamagedDisks, NoGroupWaitsForADiskThatCannotBeOpened) {
  BuildStamped(3);
  Disk failed = SwitchOff(1);
  CutPower();
  Run(20s);
  ASSERT_EQ(CountActive(2), 0);
  failed.set_failure("sync failed");
  ASSERT_THAT(Send(failed), IsOk());
  Run(1s);
  EXPECT_EQ(CountActive(2), Groups());
  EXPECT_NE(Group(1).power_lost_epoch(), 0u);
  EXPECT_THAT(Health("CHUNKSERVER_DOWN"), HasSubstr("cannot be opened: sync failed"));
  failed.clear_failure();
  ASSERT_THAT(Start(failed), IsOk());
  EXPECT_FALSE(registry_->RefusalOf(ServerId(1)).has_value());
}

}  // namespace
}  // namespace cairn
