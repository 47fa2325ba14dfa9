#include "metaserver/leader/disks/disk_guard.h"

#include "tests/metaserver/leader/disks/stamped_cluster.h"

namespace cairn {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using DiskGuardTest = StampedCluster;

TEST_F(DiskGuardTest, ARestartAtTheSameAddressWaitsForNothing) {
  BuildStamped(3);
  EXPECT_THAT(Start(disks_[1]), IsOk());
}

TEST_F(DiskGuardTest, ARenewalLeavesTheMapAlone) {
  BuildStamped(3);
  const uint64_t version = state_.State().map_version();
  ASSERT_THAT(Renew(disks_[1]), IsOk());
  EXPECT_EQ(disks_[1].stamp().number(), 2u);
  EXPECT_EQ(state_.State().map_version(), version);
  EXPECT_THAT(Heartbeat(disks_[1]), IsOk());
}

TEST_F(DiskGuardTest, ACrashBetweenTheCommitAndTheDisksRecordOfItIsForgiven) {
  BuildStamped(3);
  Open(disks_[1]);
  ASSERT_THAT(Send(disks_[1]), IsOk());
  const int proposals = state_.proposals();
  EXPECT_THAT(Send(disks_[1]), IsOk()) << "the answer was lost";
  EXPECT_EQ(state_.proposals(), proposals);
  EXPECT_THAT(Start(disks_[1]), IsOk());
  EXPECT_FALSE(Map()->FindServer(ServerId(1))->has_damage());
}

TEST_F(DiskGuardTest, ACloneOfARunningDiskNeverTakesOverHoweverOftenItStarts) {
  BuildStamped(1);
  Disk clone = CloneOf(disks_[1]);
  EXPECT_THAT(Start(clone), StatusIs(ErrorCode::kBusy));
  ASSERT_TRUE(Heartbeat(disks_[1])->renew_stamp());
  EXPECT_THAT(Ask(clone), StatusIs(ErrorCode::kWouldBlock)) << "the holder lives";
  ASSERT_THAT(Renew(disks_[1]), IsOk());
  EXPECT_FALSE(Heartbeat(disks_[1])->renew_stamp());
  clone.set_clean_stop(true);
  for (int start = 0; start < 20; ++start) {
    EXPECT_THAT(Start(clone), StatusIs(ErrorCode::kWouldBlock));
    Run(200ms);
  }
  EXPECT_THAT(Heartbeat(disks_[1]), IsOk());
  EXPECT_THAT(Health("DISK_CLONED"), HasSubstr("from host1:7410"));
  EXPECT_THAT(Health("DISK_CLONED"), HasSubstr("on clone:7410"));
  Run(6s);
  EXPECT_EQ(Health("DISK_CLONED"), "") << "the clone was stopped";
}

TEST_F(DiskGuardTest, AnOlderCloneDoesNotTakeOverWhileTheOriginalIsOff) {
  BuildStamped(3);
  Disk clone = CloneOf(disks_[1]);
  ASSERT_THAT(Renew(disks_[1]), IsOk());
  Disk original = SwitchOff(1);
  Run(10s);
  EXPECT_THAT(Start(clone), StatusIs(ErrorCode::kWouldBlock));
  EXPECT_THAT(Start(original), IsOk());
}

TEST_F(DiskGuardTest, ADiskMovesToAnotherMachineOnceItsLeaseHasEnded) {
  BuildStamped(3);
  Disk original = SwitchOff(1);
  Disk moved = CloneOf(original);
  EXPECT_THAT(Start(moved), StatusIs(ErrorCode::kBusy));
  Run(4s);
  EXPECT_THAT(Ask(moved), IsOk());
  EXPECT_THAT(Heartbeat(original), StatusIs(ErrorCode::kNotFound));
  const Status refused = Ask(original);
  EXPECT_THAT(refused, StatusIs(ErrorCode::kWouldBlock));
  EXPECT_THAT(refused.message(), Not(HasSubstr("empty")));
}

// The other disks of a chunkserver would join without one that is held back.
TEST_F(DiskGuardTest, AfterAPowerCutOfAllADiskWaitsWithoutBeingHeldBack) {
  BuildStamped(3);
  CutPower();
  EXPECT_THAT(Ask(disks_[1]), StatusIs(ErrorCode::kBusy));
  Run(3s);
  EXPECT_THAT(Ask(disks_[1]), StatusIs(ErrorCode::kBusy));
  Run(600ms);
  EXPECT_THAT(Heartbeat(disks_[1]), IsOk());
  EXPECT_EQ(disks_[1].stamp().number(), 2u);
}

TEST_F(DiskGuardTest, AfterACleanStopADiskMovesAtOnce) {
  BuildStamped(3);
  Disk moved = CloneOf(SwitchOff(1));
  moved.set_clean_stop(true);
  EXPECT_THAT(Start(moved), IsOk());
}

TEST_F(DiskGuardTest, OfTwoProcessesWithOneMemoryTheFirstToRenewStays) {
  BuildStamped(3);
  Disk twin = disks_[1];
  ASSERT_THAT(Renew(disks_[1]), IsOk());
  EXPECT_THAT(Heartbeat(twin), StatusIs(ErrorCode::kNotFound));
  EXPECT_THAT(Renew(twin), StatusIs(ErrorCode::kWouldBlock));
}

TEST_F(DiskGuardTest, AnOldImageIsRefilledUnderAnIncarnationThatWasNeverUsed) {
  BuildStamped(3);
  const Disk image = disks_[1];
  for (int start = 0; start < 3; ++start) ASSERT_THAT(Start(disks_[1]), IsOk());
  Run(1s);
  CatchUp();
  ASSERT_EQ(CountActive(1), Groups());
  disks_[1] = image;
  EXPECT_THAT(Start(disks_[1]), StatusIs(ErrorCode::kWouldBlock));
  Run(6s);
  EXPECT_EQ(disks_[1].incarnation(), 5u);
  EXPECT_EQ(CountActive(1), 0);
  EXPECT_THAT(Health("DISK_DAMAGED"), HasSubstr("older copy"));
  CatchUp();
  EXPECT_EQ(CountActive(1), Groups());
  EXPECT_EQ(Health("DISK_DAMAGED"), "");
}

TEST_F(DiskGuardTest, AnOldImageOfTheOnlyCopyServesNothingAndTheNewerOneMayReturn) {
  BuildStamped(1);
  const Disk image = disks_[1];
  ASSERT_THAT(Renew(disks_[1]), IsOk());
  const Disk newer = std::exchange(disks_[1], image);
  Open(disks_[1]);
  Run(40s);
  EXPECT_EQ(CountActive(1), 0);
  EXPECT_THAT(Health("DISK_OUTDATED"), HasSubstr("restore the newer directory"));
  disks_[1] = newer;
  ASSERT_THAT(Start(disks_[1]), IsOk());
  Run(1s);
  EXPECT_GT(CountActive(1), 0);
  EXPECT_EQ(Health("DISK_OUTDATED"), "");
}

TEST_F(DiskGuardTest, AfterAPowerCutOfAllAnOldImageIsNeitherTheSourceNorWaitedFor) {
  BuildStamped(3);
  const Disk image = disks_[1];
  ASSERT_THAT(Renew(disks_[1]), IsOk());
  disks_[1] = image;
  CutPower();
  Run(9s);
  EXPECT_EQ(CountActive(1), 0);
  EXPECT_EQ(CountActive(2), Groups());
  CatchUp();
  EXPECT_EQ(CountActive(1), Groups());
}

TEST_F(DiskGuardTest, BelowVersion3NothingNewIsCommitted) {
  Build(3, 3, kFaultRecordsClusterVersion - 1);
  ++servers_[1].incarnation;
  Disk disk = JoinRequestOf(1);
  disk.set_damage("bad log");
  Offer(disk);
  const Result<v1::JoinResponse> answer = Send(disk);
  ASSERT_THAT(answer, IsOk());
  EXPECT_FALSE(answer->damage_recorded());
  EXPECT_FALSE(Map()->FindServer(ServerId(1))->has_stamp());
}

}  // namespace
}  // namespace cairn
