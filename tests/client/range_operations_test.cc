// fallocate(2) and copy_file_range(2), as a program sees them.
#include <fcntl.h>
#include <linux/falloc.h>

#include <thread>

#include "tests/client/fake_kernel.h"
#include "tests/client/mount_fixture.h"

namespace cairn::testing {
namespace {

constexpr int kKeepSize = FALLOC_FL_KEEP_SIZE;

class RangeOperationsTest : public MountTest {
 protected:
  Status Allocate(const OpenFilePtr& file, int mode, uint64_t offset, uint64_t length,
                  uint32_t uid = 0) {
    return mount_->Allocate(uid, file, mode, offset, length);
  }
  struct stat Stat() {
    return mount_->GetAttributes(inode_)->attributes;
  }
};

TEST_F(RangeOperationsTest, OtherModesAndImpossibleRangesAreRefused) {
  OpenFilePtr file = Create("a");
  ExpectCode(Allocate(file, FALLOC_FL_COLLAPSE_RANGE, 0, 4096), ErrorCode::kNotSupported);
  ExpectCode(Allocate(file, FALLOC_FL_PUNCH_HOLE, 0, 4096), ErrorCode::kNotSupported);
  ExpectCode(Allocate(file, 0, 0, 0), ErrorCode::kInvalidArgument);
  ExpectCode(Allocate(file, 0, INT64_MAX, 1), ErrorCode::kFileTooBig);
  ExpectCode(Allocate(file, kKeepSize, uint64_t{1} << 60, 1), ErrorCode::kFileTooBig);
  Close(file);
}

TEST_F(RangeOperationsTest, AUsersChangeTakesSetIdBitsAway) {
  OpenFilePtr file = Create("a");
  AttributeChanges change;
  change.mode = 04755;
  ASSERT_TRUE(mount_->SetAttributesOf(who_, inode_, change).has_value());
  ASSERT_TRUE(Allocate(file, 0, 0, 10, /*uid=*/1000).ok());
  EXPECT_EQ(Stat().st_mode & 07777, 0755u);
  Close(file);
}

// Its bytes are on no chunkserver.
TEST_F(RangeOperationsTest, AWholeBlockOfASmallFileCanBeCopied) {
  OpenFilePtr source = Create("source");
  ASSERT_TRUE(Write(source, 0, Pattern(4096)).ok());
  ASSERT_TRUE(mount_->Fsync(source).ok());
  OpenFilePtr target = Create("target");
  const auto copied = mount_->CopyRange(0, {source, 0, 4096}, target, 0);
  ASSERT_TRUE(copied.has_value()) << copied.error().ToString();
  EXPECT_EQ(*copied, 4096u);
  EXPECT_EQ(Read(target, 0, 5000), Pattern(4096));
  Close(source);
  Close(target);
}

TEST_F(RangeOperationsTest, UnalignedCopiesGoThroughTheMount) {
  const std::string bytes = Pattern(50'000);
  OpenFilePtr source = Create("source");
  ASSERT_TRUE(Write(source, 0, bytes).ok());
  OpenFilePtr target = Create("target");
  const auto copied = mount_->CopyRange(0, {source, 5, 30'000}, target, 11);
  ASSERT_TRUE(copied.has_value());
  EXPECT_EQ(*copied, 30'000u);
  EXPECT_EQ(Read(target, 11, 30'000), bytes.substr(5, 30'000));
  Close(source);
  Close(target);
}

// Only the kernel knows of it until it is synced; cp(1) would leave it out.
TEST_F(RangeOperationsTest, WhatWasStoredInPagesIsNoHole) {
  constexpr uint64_t kStored = 1u << 20;
  OpenFilePtr file = Create("a");
  AttributeChanges change;
  change.size = 4 * kStored;
  ASSERT_TRUE(mount_->SetAttributesOf(who_, inode_, change).has_value());
  EXPECT_EQ(mount_->Seek(file, 0, SEEK_DATA).error().code(), ErrorCode::kBeyondEnd);
  FakeKernel kernel;
  kernel.write_back = [&] {
    EXPECT_TRUE(WriteWith(kOfPage, file, kStored, Pattern(kBlockSize)).ok());
  };
  mount_->SetKernelCache(&kernel);
  EXPECT_EQ(mount_->Seek(file, kStored, SEEK_HOLE).value_or(0), kStored + kBlockSize);
  EXPECT_EQ(mount_->Seek(file, 0, SEEK_DATA).value_or(0), kStored);
  mount_->SetKernelCache(nullptr);
  Close(file);
}

TEST_F(RangeOperationsTest, APageThatTheKernelWritesBackMeanwhileIsNoHole) {
  constexpr uint64_t kStored = 1u << 20;
  OpenFilePtr file = Create("a");
  ASSERT_TRUE(Write(file, 2 * kStored, Pattern(kBlockSize)).ok());
  ASSERT_TRUE(mount_->Fsync(file).ok());
  cluster_.script().Add({v1::CHUNK_MAP, OkStatus(), /*run_first=*/true, /*hold=*/true, 1});
  uint64_t data = 0;
  std::thread seeker([&] { data = mount_->Seek(file, 0, SEEK_DATA).value_or(0); });
  EXPECT_TRUE(cluster_.script().AwaitHeld(1));
  EXPECT_TRUE(WriteWith(kOfPage, file, kStored, Pattern(kBlockSize)).ok());
  cluster_.script().LetGo();
  seeker.join();
  EXPECT_EQ(data, kStored);
  Close(file);
}

TEST_F(RangeOperationsTest, ACopyReportsTheLossOfBytesThatItHasBuffered) {
  MountOptions options = cluster_.Options();
  options.buffers.write_behind_file_bytes = 1;  // Each part waits for the one before it.
  Mount(options);
  OpenFilePtr source = Create("source");
  ASSERT_TRUE(Write(source, 0, Pattern(4 << 20)).ok());
  ASSERT_TRUE(mount_->Fsync(source).ok());
  OpenFilePtr target = Create("target");
  cluster_.script().Add({v1::CHUNK_WRITE, Status(ErrorCode::kIoError, "bad disk")});
  EXPECT_FALSE(mount_->CopyRange(0, {source, 0, 4 << 20}, target, 1).has_value());
  Close(source);
  Close(target);
}

// Without a new version, other mounts would keep the old bytes in their caches.
TEST_F(RangeOperationsTest, ACopyWhoseFirstFrameFailsCommitsWhatTheOthersChanged) {
  MountWithoutDelegations();  // The commit must reach the leader without a flush.
  OpenFilePtr source = Create("source");
  ASSERT_TRUE(Write(source, 0, Pattern(kBlockSize)).ok());
  ASSERT_TRUE(Write(source, 64 * kBlockSize, Pattern(kBlockSize)).ok());
  ASSERT_TRUE(mount_->Fsync(source).ok());
  OpenFilePtr target = Create("target");
  ASSERT_TRUE(Write(target, 0, Pattern(size_t{65} * kBlockSize, 2)).ok());
  ASSERT_TRUE(mount_->Fsync(target).ok());
  const uint64_t before = cluster_.metadata().Inode(inode_).attributes().version();

  cluster_.script().ForgetEvents();
  cluster_.script().Add({v1::CHUNK_WRITE, Status(ErrorCode::kIoError, "bad disk"), false, true});
  std::thread copier([&] { (void)mount_->CopyRange(0, {source, 0, 1 << 20}, target, 0); });
  EXPECT_TRUE(cluster_.script().AwaitHeld(1));
  EXPECT_TRUE(cluster_.script().AwaitCount(v1::CHUNK_WRITE, 2));
  cluster_.script().LetGo();
  copier.join();
  EXPECT_GT(cluster_.metadata().Inode(inode_).attributes().version(), before);
  Close(source);
  Close(target);
}

TEST_F(RangeOperationsTest, ARefusedCommitFailsTheCallThatMadeIt) {
  MountWithoutDelegations();  // The leader cannot refuse a queued commit.
  OpenFilePtr source = Create("source");
  ASSERT_TRUE(Write(source, 0, Pattern(8192)).ok());
  ASSERT_TRUE(mount_->Fsync(source).ok());
  OpenFilePtr target = Create("target");
  const Fault refusal{v1::METADATA_COMMIT_WRITE, Status(ErrorCode::kNoSpace, "full")};
  cluster_.script().Add(refusal);
  ExpectCode(Allocate(target, 0, 0, 8192), ErrorCode::kNoSpace);
  cluster_.script().Add(refusal);
  EXPECT_FALSE(mount_->CopyRange(0, {source, 0, 8192}, target, 0).has_value());
  Close(source);
  Close(target);
}

TEST_F(RangeOperationsTest, ACopyIntoAnOSyncFileIsOnDisk) {
  OpenFilePtr source = Create("source");
  ASSERT_TRUE(Write(source, 0, Pattern(8192)).ok());
  OpenFilePtr target = Create("target", O_RDWR | O_SYNC);
  EXPECT_EQ(mount_->CopyRange(0, {source, 0, 8192}, target, 0).value_or(0), 8192u);
  EXPECT_TRUE(cluster_.chunks().AllSynced(inode_.value));
  Close(source);
  Close(target);
}

}  // namespace
}  // namespace cairn::testing
