#include "chunkserver/failed_disks.h"

#include <gtest/gtest.h>

#include "common/data_directory.h"
#include "common/leveldb_log.h"
#include "tests/chunkserver/scripted_metaserver.h"
#include "tests/common/require.h"
#include "tests/common/status_matchers.h"
#include "tests/common/temporary_directory.h"

namespace cairn {
namespace {

class FailedDisksTest : public ::testing::Test {
 protected:
  void AddDisk(uint32_t id, uint32_t format, ErrorCode cause) {
    const std::string path = place_ / std::to_string(id);
    const auto directory = *DataDirectory::Open(PosixFiles(), path, kChunkserverRole);
    RequireOk(directory->SetIdentity("c1", ServerId(id)));
    RequireOk(directory->RaiseFormat(format));
    disks_.Add(PosixFiles(), path, Status(cause, "sync failed"), {});
  }

  TemporaryDirectory place_;
  ScriptedMetaserver metaserver_;
  FailedDisks disks_{metaserver_};
};

TEST_F(FailedDisksTest, AFailedDiskIsReportedWithItsCause) {
  AddDisk(4, 3, ErrorCode::kDiskFailed);
  metaserver_.RefuseWith(Status(ErrorCode::kNotLeader, "no leader"));
  EXPECT_FALSE(disks_.Report());
  metaserver_.RefuseWith(OkStatus());
  EXPECT_TRUE(disks_.Report());
  EXPECT_EQ(metaserver_.joins().back().server(), 4u);
  EXPECT_THAT(metaserver_.joins().back().failure(), ::testing::HasSubstr("sync failed"));
}

TEST_F(FailedDisksTest, OneWhoseIdentityIsDamagedIsKnownByItsSpare) {
  AddDisk(4, 3, ErrorCode::kBusy);
  RequireOk(KeepSpareIdentity(PosixFiles(), place_ / "4"));
  RequireOk(ReplaceFile(PosixFiles(), place_ / "4/identity", "noise"));
  disks_.Add(PosixFiles(), place_ / "4", Status(ErrorCode::kCorruption, "noise"), {});
  EXPECT_TRUE(disks_.Report());
  ASSERT_EQ(metaserver_.joins().size(), 1U);
  EXPECT_EQ(metaserver_.joins().back().server(), 4U);
}

TEST_F(FailedDisksTest, ADamagedSpareOrSyncedMarkIsCountedAndAnAbsentOneIsNot) {
  const std::string disk = place_ / "4";
  AddDisk(4, 3, ErrorCode::kBusy);
  EXPECT_EQ(CountDamagedSideFiles(PosixFiles(), disk), 0U);
  RequireOk(KeepSpareIdentity(PosixFiles(), disk));
  RequireOk(PosixFiles().MakeDirectory(disk + "/index"));
  RequireOk(ReplaceFile(PosixFiles(), disk + "/index/SYNCED", EncodeSyncedMark({})));
  EXPECT_EQ(CountDamagedSideFiles(PosixFiles(), disk), 0U);
  RequireOk(ReplaceFile(PosixFiles(), disk + "/spare/identity", "noise"));
  EXPECT_EQ(CountDamagedSideFiles(PosixFiles(), disk), 1U);
  RequireOk(ReplaceFile(PosixFiles(), disk + "/index/SYNCED", "noise"));
  EXPECT_EQ(CountDamagedSideFiles(PosixFiles(), disk), 2U);
}

TEST_F(FailedDisksTest, OneThatIsInUseOrOldOrUnknownIsNot) {
  AddDisk(4, 3, ErrorCode::kBusy);
  AddDisk(5, 2, ErrorCode::kDiskFailed);
  disks_.Add(PosixFiles(), place_ / "absent", Status(ErrorCode::kIoError, "gone"), {});
  EXPECT_TRUE(disks_.Report());
  EXPECT_TRUE(metaserver_.joins().empty());
}

}  // namespace
}  // namespace cairn
