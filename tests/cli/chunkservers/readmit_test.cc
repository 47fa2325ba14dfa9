#include "cli/chunkservers/readmit.h"

#include <gtest/gtest.h>

#include <memory>

#include "common/cluster_version.h"
#include "common/faulty_file.h"
#include "tests/common/require.h"
#include "tests/common/status_matchers.h"
#include "tests/common/temporary_directory.h"

namespace cairn {
namespace {

class ReadmitTest : public ::testing::Test {
 protected:
  ReadmitTest() {
    RequireOk(server_->MarkDiskFailed(Status(ErrorCode::kIoError, "the cable was loose")));
    RequireOk(PosixFiles().MakeDirectory(place_ / "chunks/00"));
    RequireOk(ReplaceFile(PosixFiles(), place_ / "chunks/00/one", std::string(10000, 'x')));
    RequireOk(server_->RaiseFormat(kMaxClusterVersion));
  }
  Result<Readmission> ReadmitWith(std::vector<FaultRule> faults) {
    plan_.Set(std::move(faults));
    return Readmit(*files_, place_.path(), [](const Readmission&) {});
  }

  TemporaryDirectory place_;
  FaultPlan plan_;
  const std::unique_ptr<FileSystem> files_ = MakeFaultyFileSystem(PosixFiles(), plan_);
  std::unique_ptr<DataDirectory> server_ =
      DataDirectory::Open(PosixFiles(), place_.path(), kChunkserverRole).value();
};

TEST_F(ReadmitTest, ASoundDiskOpensAgainAsAfterAPowerCut) {
  EXPECT_THAT(ReadmitWith({}), StatusIs(ErrorCode::kInUse));
  server_.reset();
  EXPECT_GT(ReadmitWith({}).value().bytes, 10000U);
  EXPECT_FALSE(ReadmitWith({}).value().was_marked);
  EXPECT_TRUE(
      DataDirectory::Open(PosixFiles(), place_.path(), kChunkserverRole).value()->unclean_boot());
}

TEST_F(ReadmitTest, OneThatCannotReadOrKeepAFileStaysMarked) {
  server_.reset();
  EXPECT_THAT(ReadmitWith({{.operation = FaultOperation::kRead, .where = "chunks/00/one"}}),
              StatusIs(ErrorCode::kIoError));
  EXPECT_THAT(ReadmitWith({{.operation = FaultOperation::kSync}}), StatusIs(ErrorCode::kIoError));
  EXPECT_THAT(ReadmitWith({{.operation = FaultOperation::kWrite, .kind = FaultKind::kDrop}}),
              StatusIs(ErrorCode::kCorruption));
  EXPECT_TRUE(IsMarkedFailed(PosixFiles(), place_.path()));
}

TEST_F(ReadmitTest, AnotherDirectoryIsNotTouched) {
  EXPECT_THAT(Readmit(PosixFiles(), place_ / "chunks", nullptr), StatusIs(ErrorCode::kNotFound));
  EXPECT_FALSE(PosixFiles().Exists(place_ / "chunks/lock"));
}

}  // namespace
}  // namespace cairn
