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
  void AddDisk(uint32_t id, uint32_t format) {
    const std::string path = place_ / std::to_string(id);
    const auto directory = *DataDirectory::Open(PosixFiles(), path, kChunkserverRole);
    RequireOk(directory->SetIdentity("c1", ServerId(id)));
    RequireOk(directory->RaiseFormat(format));
  }
  bool Report(uint32_t id, ErrorCode cause) {
    const auto disk = LoadIdentityOrSpare(PosixFiles(), place_ / std::to_string(id));
    return ReportClosedDisk(metaserver_, disk.value(), Status(cause, "sync failed"), {});
  }

  TemporaryDirectory place_;
  ScriptedMetaserver metaserver_;
};

TEST_F(FailedDisksTest, AFailedDiskIsReportedWithItsCause) {
  AddDisk(4, 3);
  metaserver_.RefuseWith(Status(ErrorCode::kNotLeader, "no leader"));
  EXPECT_FALSE(Report(4, ErrorCode::kDiskFailed));
  metaserver_.RefuseWith(OkStatus());
  EXPECT_TRUE(Report(4, ErrorCode::kDiskFailed));
  EXPECT_EQ(metaserver_.joins().back().server(), 4u);
  EXPECT_THAT(metaserver_.joins().back().failure(), ::testing::HasSubstr("sync failed"));
}

TEST_F(FailedDisksTest, OneWhoseIdentityIsDamagedIsKnownByItsSpare) {
  AddDisk(4, 3);
  RequireOk(KeepSpareIdentity(PosixFiles(), place_ / "4"));
  RequireOk(ReplaceFile(PosixFiles(), place_ / "4/identity", "noise"));
  EXPECT_TRUE(Report(4, ErrorCode::kCorruption));
  ASSERT_EQ(metaserver_.joins().size(), 1U);
  EXPECT_EQ(metaserver_.joins().back().server(), 4U);
}

TEST_F(FailedDisksTest, ADamagedSpareOrSyncedMarkIsCountedAndAnAbsentOneIsNot) {
  const std::string disk = place_ / "4";
  AddDisk(4, 3);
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
  AddDisk(4, 3);
  AddDisk(5, 2);
  EXPECT_TRUE(Report(4, ErrorCode::kInUse));
  EXPECT_TRUE(Report(5, ErrorCode::kDiskFailed));
  EXPECT_FALSE(LoadIdentityOrSpare(PosixFiles(), place_ / "absent").has_value());
  EXPECT_TRUE(metaserver_.joins().empty());
}

}  // namespace
}  // namespace cairn
