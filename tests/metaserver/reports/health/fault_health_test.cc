#include "metaserver/reports/health/fault_health.h"

#include "tests/metaserver/leader/disks/stamped_cluster.h"

namespace cairn {
namespace {

using ::testing::HasSubstr;
using FaultHealthTest = StampedCluster;

TEST_F(FaultHealthTest, OneLateRequestOfASoundDiskIsNoClone) {
  BuildStamped(3);
  const Disk late = disks_[1];
  ASSERT_THAT(Renew(disks_[1]), IsOk());
  ASSERT_THAT(Send(late), StatusIs(ErrorCode::kWouldBlock));
  Run(2s);
  EXPECT_EQ(Health("DISK_CLONED"), "");
}

TEST_F(FaultHealthTest, TheFailureOfACopyIsForgottenWhenTheDiskIsHeard) {
  BuildStamped(3);
  Disk copy = CloneOf(disks_[1]);
  copy.set_failure("sync failed");
  ASSERT_THAT(Send(copy), IsOk());
  Run(1s);
  SwitchOff(1);
  Run(4s);
  EXPECT_THAT(Health("CHUNKSERVER_DOWN"), ::testing::EndsWith(" seconds"));
}

TEST_F(FaultHealthTest, MetadataFromBeforeVersion3IsNamedAlthoughItCannotRecordThat) {
  Build(3, 3, kFaultRecordsClusterVersion - 1);
  disks_[1] = JoinRequestOf(1);
  disks_[1].mutable_stamp()->set_number(1);
  disks_[1].mutable_stamp()->set_token(7);
  Run(2s);
  EXPECT_EQ(Map()->newer_disk, "");
  EXPECT_THAT(Health("META_OUTDATED"), HasSubstr("disk 1 on host1:7410"));
}

}  // namespace
}  // namespace cairn
