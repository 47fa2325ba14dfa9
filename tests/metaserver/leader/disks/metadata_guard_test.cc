#include "metaserver/leader/disks/metadata_guard.h"

#include "tests/metaserver/leader/disks/stamped_cluster.h"

namespace cairn {
namespace {

using ::testing::HasSubstr;

class MetadataGuardTest : public StampedCluster {
 protected:
  MetadataGuardTest() {
    BuildStamped(3);
    image_ = ImageOfMetadata();
  }
  Status Serves() { return membership_->metadata_guard().CheckServesMounts(); }

  Rows image_;
};

TEST_F(MetadataGuardTest, AGroupThatHasJustStartedServesOnceMostDisksAgree) {
  StartMetaserver();
  EXPECT_THAT(Serves(), StatusIs(ErrorCode::kUnavailable));
  ASSERT_THAT(Heartbeat(disks_[1]), IsOk());
  EXPECT_THAT(Serves(), StatusIs(ErrorCode::kUnavailable));
  ASSERT_THAT(Start(disks_[2]), IsOk());
  EXPECT_THAT(Serves(), IsOk());
}

TEST_F(MetadataGuardTest, WithoutDisksItServesAfterAWhile) {
  StartMetaserver();
  clock_.Advance(4s);
  EXPECT_THAT(Serves(), IsOk());
}

TEST_F(MetadataGuardTest, RuleM10WithoutAMemberAndWithoutDisksItNeverServes) {
  StartMetaserver();
  membership_->metadata_guard().SetMemberUnseen(true);
  membership_->metadata_guard().NoteEstablishedLeader();
  clock_.Advance(1h);
  EXPECT_THAT(Serves(), StatusIs(ErrorCode::kUnavailable));
  membership_->metadata_guard().SetMemberUnseen(false);
  EXPECT_THAT(Serves(), IsOk());
}

TEST_F(MetadataGuardTest, OneDiskMakesUpForAMissingMember) {
  StartMetaserver();
  membership_->metadata_guard().SetMemberUnseen(true);
  clock_.Advance(4s);
  ASSERT_THAT(Start(disks_[1]), IsOk());
  EXPECT_THAT(Serves(), IsOk());
}

TEST_F(MetadataGuardTest, AFollowerThatTakesOverServesAtOnce) {
  RestartMetaserver();
  membership_->metadata_guard().NoteLeader();
  clock_.Advance(4s);
  const int proposals = state_.proposals();
  membership_->BeginTerm();
  EXPECT_THAT(Serves(), IsOk());
  EXPECT_THAT(Heartbeat(disks_[1]), IsOk());
  EXPECT_EQ(state_.proposals(), proposals);
}

TEST_F(MetadataGuardTest, OneThatHasRejoinedARunningGroupServesAtOnce) {
  RestartMetaserver();
  membership_->metadata_guard().NoteEstablishedLeader();
  membership_->BeginTerm();
  EXPECT_THAT(Serves(), IsOk());
}

TEST_F(MetadataGuardTest, OneNewerDiskStopsMountsAndAllLeases) {
  ASSERT_THAT(Renew(disks_[3]), IsOk());
  StartMetaserverOn(image_);
  Run(10s);
  EXPECT_THAT(Serves(), StatusIs(ErrorCode::kUnavailable));
  for (const auto& [number, disk] : disks_) EXPECT_FALSE(Heartbeat(disk).has_value()) << number;
  EXPECT_THAT(Health("META_OUTDATED"), HasSubstr("disk 3 on host3:7410"));
  EXPECT_EQ(Health("LOST") + Health("CHUNKSERVER_DOWN"), "");
  EXPECT_EQ(CountEvents("META_OUTDATED"), 1);
}

TEST_F(MetadataGuardTest, RunningAloneDoesNotMakeOldMetaserversCurrent) {
  ASSERT_THAT(Start(disks_[1]), IsOk());
  Disk newer = SwitchOff(1);
  StartMetaserverOn(image_);
  for (int round = 0; round < 10; ++round) {
    ++state_.serving_term.value;
    StartMetaserver();
    ASSERT_THAT(Start(disks_[2]), IsOk());
    Run(8s);
  }
  ASSERT_THAT(Serves(), IsOk());
  EXPECT_THAT(Start(newer), StatusIs(ErrorCode::kWouldBlock));
  EXPECT_THAT(Serves(), StatusIs(ErrorCode::kUnavailable));
}

TEST_F(MetadataGuardTest, ADiskThatWasAddedAfterTheImageShowsItToo) {
  Disk added = JoinRequestOf(4);
  added.set_max_cluster_version(kMaxClusterVersion);
  ASSERT_THAT(Start(added), IsOk());
  StartMetaserverOn(image_);
  Run(1s);
  ASSERT_THAT(Serves(), IsOk());
  EXPECT_THAT(Start(added), StatusIs(ErrorCode::kWouldBlock));
  EXPECT_THAT(Serves(), StatusIs(ErrorCode::kUnavailable));
}

TEST_F(MetadataGuardTest, TheNextLeaderKnowsBeforeItHasHeardADisk) {
  ASSERT_THAT(Renew(disks_[1]), IsOk());
  StartMetaserverOn(image_);
  Run(1s);
  StartMetaserver();
  clock_.Advance(4s);
  EXPECT_THAT(Serves(), StatusIs(ErrorCode::kUnavailable));
}

TEST_F(MetadataGuardTest, TheRightMetaserversGetTheirDisksBack) {
  for (auto& [number, disk] : disks_) ASSERT_THAT(Renew(disk), IsOk());
  const Rows right = ImageOfMetadata();
  StartMetaserverOn(image_);
  Run(10s);
  StartMetaserverOn(right);
  Run(1s);
  EXPECT_THAT(Serves(), IsOk());
  EXPECT_EQ(CountActive(1), Groups());
}

TEST_F(MetadataGuardTest, ServiceResumesWhenTheNewerDiskHasBeenStopped) {
  ASSERT_THAT(Renew(disks_[1]), IsOk());
  StartMetaserverOn(image_);
  Run(2 * kNewerDiskMemory);
  ASSERT_THAT(Serves(), StatusIs(ErrorCode::kUnavailable));
  SwitchOff(1);
  Run(kNewerDiskMemory + 1s);
  EXPECT_THAT(Serves(), IsOk());
  EXPECT_EQ(Health("META_OUTDATED"), "");
  EXPECT_THAT(Heartbeat(disks_[2]), IsOk());
}

TEST_F(MetadataGuardTest, ALeaderThatWasReplacedIsOnlyBehind) {
  ASSERT_THAT(Renew(disks_[1]), IsOk());
  StartMetaserverOn(image_);
  state_.confirms = false;
  EXPECT_FALSE(Ask(disks_[1]).ok());
  EXPECT_THAT(membership_->metadata_guard().CheckCurrent(), IsOk());
}

TEST_F(MetadataGuardTest, NoCopyIsDroppedForTheSilenceThatTheGuardHasCaused) {
  membership_->metadata_guard().NoteNewerDisk(state_.ServingTerm(), "a stray disk");
  const Disk late = SwitchOff(3);  // It asks again a second after the others.
  Run(kNewerDiskMemory + 1s);
  ASSERT_THAT(Serves(), IsOk());
  disks_[3] = late;
  Run(10s);
  for (const auto& [number, disk] : disks_) EXPECT_EQ(CountActive(number), Groups()) << number;
}

TEST_F(MetadataGuardTest, AnIdleDiskThatRestartsBesideOldMetaserversDoesNotLockOutTheRightOnes) {
  ASSERT_THAT(Renew(disks_[2]), IsOk());
  const Rows right = ImageOfMetadata();
  StartMetaserverOn(image_);
  ASSERT_THAT(Start(disks_[1]), IsOk());
  EXPECT_THAT(Heartbeat(disks_[1]), IsOk());
  ASSERT_THAT(Renew(disks_[1]), IsOk());
  Run(5s);
  ASSERT_THAT(Serves(), StatusIs(ErrorCode::kUnavailable));
  StartMetaserverOn(right);
  Run(1s);
  EXPECT_THAT(Serves(), IsOk());
  EXPECT_THAT(Heartbeat(disks_[1]), IsOk());
}

TEST_F(MetadataGuardTest, StampsAreReplacedOnceMostDisksAgree) {
  StartMetaserver();
  ASSERT_THAT(Start(disks_[1]), IsOk());
  EXPECT_EQ(disks_[1].stamp().number(), 1u);
  ASSERT_THAT(Start(disks_[2]), IsOk());
  EXPECT_EQ(disks_[2].stamp().number(), 2u);
  ASSERT_THAT(Renew(disks_[1]), IsOk());
  EXPECT_EQ(disks_[1].stamp().number(), 2u);
}

TEST_F(MetadataGuardTest, ACloneDoesNotDisplaceADiskWhoseStampIsYetToBeReplaced) {
  disks_[1].set_clean_stop(true);
  Disk clone = CloneOf(disks_[1]);
  StartMetaserver();
  ASSERT_THAT(Start(disks_[1]), IsOk());
  EXPECT_THAT(Start(clone), StatusIs(ErrorCode::kBusy));
  EXPECT_THAT(Heartbeat(disks_[1]), IsOk());
}

}  // namespace
}  // namespace cairn
