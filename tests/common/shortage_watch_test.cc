#include "common/shortage_watch.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <memory>
#include <span>
#include <string>

#include "common/ballast_files.h"
#include "common/disk_room.h"
#include "common/disk_verdict.h"
#include "common/faulty_file.h"
#include "tests/common/require.h"
#include "tests/common/status_matchers.h"
#include "tests/common/temporary_directory.h"

namespace cairn {
namespace {

class ShortageWatchTest : public ::testing::Test {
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
  int failed_flushes_ = 0;
  ShortageWatch watch_{*faulty_, [this](const Status&) { ++failed_flushes_; }};
  const std::unique_ptr<File> file_ = watch_.Open(place_ / "file", OpenMode::kCreate).value();
  std::unique_ptr<DataDirectory> directory_;
  const Status vague_{ErrorCode::kDiskFailed, "the index cannot be written"};
};

TEST_F(ShortageWatchTest, AShortageExplainsAVagueFailureUntilTheDiskShowsAFault) {
  EXPECT_THAT(watch_.Judge(vague_), StatusIs(ErrorCode::kDiskFailed));
  EXPECT_THAT(Meet(FaultOperation::kWrite, FaultKind::kNoSpace), StatusIs(ErrorCode::kNoSpace));
  EXPECT_THAT(watch_.Judge(vague_), StatusIs(ErrorCode::kShortage));
  EXPECT_THAT(watch_.Judge(Status(ErrorCode::kCorruption, "")), StatusIs(ErrorCode::kCorruption));
  EXPECT_THAT(Meet(FaultOperation::kWrite, FaultKind::kIoError), StatusIs(ErrorCode::kIoError));
  EXPECT_THAT(watch_.Judge(vague_), StatusIs(ErrorCode::kDiskFailed));
}

TEST_F(ShortageWatchTest, AfterAFailedFlushNoFlushIsTried) {
  EXPECT_THAT(Meet(FaultOperation::kSync, FaultKind::kNoSpace), StatusIs(ErrorCode::kNoSpace));
  EXPECT_THAT(file_->Sync(), StatusIs(ErrorCode::kNoSpace));
  EXPECT_THAT(watch_.SyncAll(place_.path()), StatusIs(ErrorCode::kNoSpace));
  EXPECT_THAT(watch_.SyncDirectory(place_.path()), StatusIs(ErrorCode::kNoSpace));
  EXPECT_EQ(failed_flushes_, 1);
}

TEST_F(ShortageWatchTest, AFailedWriteLeavesADirectoryAsAKillDoes) {
  Start(kFaultRecordsClusterVersion);
  const Status failure = Meet(FaultOperation::kWrite, FaultKind::kNoSpace);
  const DiskVerdict verdict = RecordDiskFailure(*directory_, watch_, failure);
  EXPECT_THAT(verdict.cause, StatusIs(ErrorCode::kShortage));
  EXPECT_THAT(verdict.recorded, IsOk());
  Start(kFaultRecordsClusterVersion);
  EXPECT_FALSE(directory_->unclean_boot());
  EXPECT_EQ(directory_->cache_id(), "boot");
}

TEST_F(ShortageWatchTest, AFailedFlushLeavesItAsAPowerCutDoes) {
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

TEST_F(ShortageWatchTest, AnOlderFormatIsMarkedForAFailedFlushAndCanBeReadmitted) {
  Start(kJournalClusterVersion);
  const Status failure = Meet(FaultOperation::kSync, FaultKind::kNoSpace);
  EXPECT_THAT(RecordDiskFailure(*directory_, watch_, failure).cause,
              StatusIs(ErrorCode::kDiskFailed));
  EXPECT_TRUE(IsMarkedFailed(PosixFiles(), place_ / "disk"));
  RequireOk(ClearFailureMark(PosixFiles(), place_ / "disk"));
  Start(kJournalClusterVersion);
  EXPECT_TRUE(directory_->unclean_boot());
  EXPECT_EQ(directory_->cache_id(), "boot/1");
}

TEST_F(ShortageWatchTest, ADirectoryThatAnotherHasReplacedSavesNothing) {
  Start(kFaultRecordsClusterVersion);
  std::filesystem::rename(place_ / "disk", place_ / "covered");
  std::filesystem::create_directory(place_ / "disk");
  EXPECT_THAT(directory_->MarkCleanStop(), StatusIs(ErrorCode::kStaleHandle));
  EXPECT_THAT(directory_->MarkDiskFailed(vague_), StatusIs(ErrorCode::kStaleHandle));
  EXPECT_TRUE(std::filesystem::is_empty(place_ / "disk"));
}

TEST(BallastFilesTest, TheyHoldInodesAsWellAsRoom) {
  const TemporaryDirectory place;
  RequireOk(MakeBallast(PosixFiles(), place.path(), 8192));
  EXPECT_EQ(PosixFiles().List(place.path())->size(), size_t{kBallastInodes});
  EXPECT_EQ(std::filesystem::file_size(place / "ballast"), 8192U);
  EXPECT_TRUE(RemoveBallast(PosixFiles(), place.path()).value());
  EXPECT_TRUE(std::filesystem::is_empty(place.path()));
  EXPECT_FALSE(RemoveBallast(PosixFiles(), place.path()).value());
}

TEST(InodesAsRoomTest, ADiskHasNoLargerShareOfItsBytesThanOfItsInodes) {
  DiskSpace space{.total_bytes = 1024, .available_bytes = 900};
  EXPECT_EQ(WithInodesAsRoom(space).available_bytes, 900U);
  space.total_inodes = 128;
  space.available_inodes = 32;
  EXPECT_EQ(WithInodesAsRoom(space).available_bytes, 256U);
  EXPECT_EQ(BytesLeftByInodes(space, 16), 128U);
  EXPECT_EQ(BytesLeftByInodes(space, 33), 0U);
}

}  // namespace
}  // namespace cairn
