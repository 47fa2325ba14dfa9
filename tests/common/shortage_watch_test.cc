#include "common/shortage_watch.h"

#include <gtest/gtest.h>

#include <memory>
#include <span>
#include <string>

#include "common/faulty_file.h"
#include "tests/common/status_matchers.h"
#include "tests/common/temporary_directory.h"

namespace cairn {
namespace {

class ShortageWatchTest : public ::testing::Test {
 protected:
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

}  // namespace
}  // namespace cairn
