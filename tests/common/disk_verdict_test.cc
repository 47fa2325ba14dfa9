#include "common/disk_verdict.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <memory>
#include <span>
#include <string>

#include "common/faulty_file.h"
#include "tests/common/require.h"
#include "tests/common/status_matchers.h"
#include "tests/common/temporary_directory.h"

namespace cairn {
namespace {

class DiskVerdictTest : public ::testing::Test {
 protected:
  void Start(uint32_t format) {
    directory_.reset();
    directory_ = DataDirectory::Open(PosixFiles(), place_ / "disk", kChunkserverRole, "boot",
                                     [](const std::string&) { return "mount"; })
                     .value();
    RequireOk(directory_->RaiseFormat(format));
    RequireOk(directory_->MarkRecovered());
  }
  Status Meet(FaultOperation operation, FaultKind kind) {
    plan_.Set({{.operation = operation, .kind = kind, .times = 1}});
    const std::string bytes = "bytes";
    RETURN_IF_ERROR(file_->Write(0, std::as_bytes(std::span(bytes))));
    return file_->Sync();
  }

  TemporaryDirectory place_;
  FaultPlan plan_;
  const std::unique_ptr<FileSystem> faulty_ = MakeFaultyFileSystem(PosixFiles(), plan_);
  ShortageWatch watch_{*faulty_, [](const Status&) {}};
  const std::unique_ptr<File> file_ = watch_.Open(place_ / "file", OpenMode::kCreate).value();
  std::unique_ptr<DataDirectory> directory_;
  const Status vague_{ErrorCode::kDiskFailed, "the index cannot be written"};
};

TEST_F(DiskVerdictTest, AFailedWriteLeavesADirectoryAsAKillDoes) {
  Start(kFaultRecordsClusterVersion);
  const Status failure = Meet(FaultOperation::kWrite, FaultKind::kNoSpace);
  const DiskVerdict verdict = RecordDiskFailure(*directory_, watch_, failure);
  EXPECT_THAT(verdict.cause, StatusIs(ErrorCode::kShortage));
  EXPECT_THAT(verdict.recorded, IsOk());
  Start(kFaultRecordsClusterVersion);
  EXPECT_FALSE(directory_->unclean_boot());
  EXPECT_EQ(directory_->cache_id(), "boot");
}

TEST_F(DiskVerdictTest, AFailedFlushLeavesItAsAPowerCutDoes) {
  Start(kFaultRecordsClusterVersion);
  const Status failure = Meet(FaultOperation::kSync, FaultKind::kNoSpace);
  EXPECT_THAT(RecordDiskFailure(*directory_, watch_, failure).cause,
              StatusIs(ErrorCode::kShortage));
  RequireOk(directory_->MarkRecovered());  // A start that is under way must not undo the record.
  EXPECT_FALSE(directory_->MarkCleanStop().ok());
  Start(kFaultRecordsClusterVersion);
  EXPECT_TRUE(directory_->unclean_boot());
  EXPECT_EQ(directory_->cache_id(), "boot/1");
  Start(kFaultRecordsClusterVersion);
  EXPECT_FALSE(directory_->unclean_boot());
}

TEST_F(DiskVerdictTest, AnOlderFormatIsMarkedForAFailedFlushAndReadmittedAfterAReboot) {
  Start(kJournalClusterVersion);
  const Status failure = Meet(FaultOperation::kSync, FaultKind::kNoSpace);
  EXPECT_THAT(RecordDiskFailure(*directory_, watch_, failure).cause,
              StatusIs(ErrorCode::kDiskFailed));
  EXPECT_TRUE(IsMarkedFailed(PosixFiles(), place_ / "disk"));
  EXPECT_THAT(ClearFailureMark(PosixFiles(), place_ / "disk", "boot"),
              StatusIs(ErrorCode::kNotSupported));
  RequireOk(ClearFailureMark(PosixFiles(), place_ / "disk", "next boot"));
  Start(kJournalClusterVersion);
  EXPECT_TRUE(directory_->unclean_boot());
}

TEST_F(DiskVerdictTest, AStopIsCleanAlthoughTheStartHadNoInodeForItsMark) {
  Start(kFaultRecordsClusterVersion);
  std::filesystem::remove(place_ / "disk/cache-intact");
  RequireOk(directory_->MarkCleanStop());
  Start(kFaultRecordsClusterVersion);
  EXPECT_TRUE(directory_->clean_stop());
}

TEST_F(DiskVerdictTest, AFlushThatFailsAfterACleanStopCountsAsAPowerCut) {
  Start(kFaultRecordsClusterVersion);
  RequireOk(directory_->MarkCleanStop());
  RequireOk(directory_->MarkCacheLost());
  Start(kFaultRecordsClusterVersion);
  EXPECT_FALSE(directory_->clean_stop());
  EXPECT_TRUE(directory_->unclean_boot());
}

TEST_F(DiskVerdictTest, ADirectoryThatAnotherHasReplacedSavesNothing) {
  Start(kFaultRecordsClusterVersion);
  std::filesystem::rename(place_ / "disk", place_ / "covered");
  std::filesystem::create_directory(place_ / "disk");
  EXPECT_THAT(directory_->MarkCleanStop(), StatusIs(ErrorCode::kStaleHandle));
  EXPECT_THAT(directory_->MarkDiskFailed(vague_), StatusIs(ErrorCode::kStaleHandle));
  EXPECT_THAT(directory_->MarkCacheLost(), StatusIs(ErrorCode::kStaleHandle));
  EXPECT_TRUE(std::filesystem::is_empty(place_ / "disk"));
}

}  // namespace
}  // namespace cairn
