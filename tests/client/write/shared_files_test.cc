// Two mounts that write ranges of one file at the same time (decision 0038).
#include <array>
#include <memory>
#include <string>
#include <thread>

#include "tests/client/mount_fixture.h"
#include "tests/common/status_matchers.h"

namespace cairn::testing {
namespace {

// Mount 0 has written "aaaa" at 0, and mount 1 "bbbb" at 4. Each holds that range.
class SharedFilesTest : public MountTest {
 protected:
  void SetUp() override {
    MountOptions options = cluster_.Options();
    options.silence_clock = &clock_;
    Mount(options);
    other_ = MountAnother();
    files_[0] = Create("x");
    files_[1] = ValueOf(other_->Open(who_, inode_, O_RDWR)).file;
    cluster_.metadata().ShareDuring(inode_, [&] {
      Put(0, 0, "aaaa");
      Put(1, 4, "bbbb");
    });
    ASSERT_EQ(Sharers(), 2u);
  }
  void TearDown() override {
    cluster_.script().Clear();
    cluster_.script().LetGo();
    files_ = {};
    other_.reset();
    MountTest::TearDown();
  }

  MountedFileSystem& On(size_t mount) { return mount == 0 ? *mount_ : *other_; }
  void Put(size_t mount, uint64_t offset, std::string_view data, int flags = O_RDWR) {
    EXPECT_THAT(On(mount).Write(0, files_[mount], offset, std::as_bytes(std::span(data)), flags),
                IsOk());
  }
  std::string Contents(size_t mount) {
    std::string bytes;
    for (const Payload& slice : ValueOf(On(mount).Read(files_[mount], 0, 64u << 20))) {
      bytes += slice.view();
    }
    return bytes;
  }
  size_t Sharers() { return cluster_.metadata().Sharers(inode_); }
  uint64_t Extends() { return cluster_.script().Count(v1::METADATA_EXTEND); }

  ManualClock clock_;
  std::unique_ptr<MountedFileSystem> other_;
  std::array<OpenFilePtr, 2> files_;
};

TEST_F(SharedFilesTest, RuleL15AReadOnEitherMountSeesAllBufferedWrites) {
  EXPECT_EQ(Contents(0), "aaaabbbb");
  EXPECT_EQ(Contents(1), "aaaabbbb");
}

TEST_F(SharedFilesTest, RuleL15OverlappingWritesEndInTheirOrder) {
  Put(0, 3, "xx");
  Put(1, 4, "y");
  Put(0, 4, "z");
  Put(1, 3, "w");
  EXPECT_EQ(Contents(0), "aaawzbbb");
}

TEST_F(SharedFilesTest, RuleL15ARangeThatARecallHasOvertakenIsNotUsed) {
  EXPECT_THAT(mount_->Fsync(files_[0]), IsOk());
  cluster_.script().Add({.method = v1::METADATA_EXTEND, .status = OkStatus(), .hold = true});
  std::thread writer([&] { Put(0, 8, "late"); });
  EXPECT_TRUE(cluster_.script().AwaitHeld(1));
  EXPECT_EQ(Contents(1), "aaaabbbb");
  cluster_.script().LetGo();
  writer.join();
  EXPECT_EQ(Contents(1), "aaaabbbblate");
}

TEST_F(SharedFilesTest, RuleL2AnOpenByASharerKeepsNoPages) {
  for (const int flags : {O_RDWR, O_RDWR, O_RDONLY, O_WRONLY}) {
    EXPECT_FALSE(Open(inode_, flags).entry.keep_cache);
  }
  EXPECT_EQ(Sharers(), 2u);
}

TEST_F(SharedFilesTest, ARecordInTurnCostsOneRoundTripAndAnOverwriteNone) {
  for (const size_t mount : {0u, 1u}) EXPECT_THAT(On(mount).Fsync(files_[mount]), IsOk());
  const uint64_t before = Extends();
  std::string expected = "aaaabbbb";
  for (uint32_t record = 0; record < 20; ++record) {
    const std::string bytes = Pattern(47'008, record);
    Put(record % 2, expected.size(), bytes);
    Put(record % 2, expected.size(), bytes);
    expected += bytes;
  }
  EXPECT_EQ(Extends() - before, 20u);
  EXPECT_EQ(Sharers(), 2u);
  EXPECT_TRUE(Contents(1) == expected);
}

TEST_F(SharedFilesTest, AContiguousPartCostsAFewRoundTrips) {
  EXPECT_THAT(other_->Fsync(files_[1]), IsOk());
  const uint64_t before = Extends();
  const std::string record = Pattern(47'008);
  for (uint64_t i = 0; i < 200; ++i) Put(1, 8 + i * record.size(), record);
  EXPECT_LE(Extends() - before, 12u);
  EXPECT_EQ(Sharers(), 2u);
}

TEST_F(SharedFilesTest, AStatOnAThirdMountSeesTheSizeAndRecallsNobody) {
  Put(0, 100, "c");
  EXPECT_EQ(ValueOf(MountAnother()->Lookup(who_, kRootInode, "x")).attributes.st_size, 101);
  EXPECT_EQ(Sharers(), 2u);
}

TEST_F(SharedFilesTest, AListingOnASharerSeesTheSizeOfTheOther) {
  Put(1, 100, "c");
  const auto items = ValueOf(mount_->ReadDirectory(who_, kRootInode, 0, 10, true));
  ASSERT_EQ(items.size(), 1u);
  EXPECT_EQ(items[0].attributes.st_size, 101);
}

TEST_F(SharedFilesTest, RuleL5TheUncommittedSizeOfAnotherSharerReplacesNoReservation) {
  constexpr uint64_t kFar = uint64_t{100} * kMinChunkSize;
  cluster_.script().Add(
      {.method = v1::METADATA_COMMIT_WRITE, .status = Status(ErrorCode::kBusy, "no"), .times = 0});
  Put(1, 10 * kFar, "b");
  Put(0, kFar, "a");
  RequireOk(mount_->ReadDirectory(who_, kRootInode, 0, 10, true));
  EXPECT_THAT(mount_->Flush(files_[0]), IsOk());
  ASSERT_TRUE(Within(std::chrono::seconds(20),
                     [&] { return !cluster_.chunks().Bytes(inode_.value, 100).empty(); }));
  ASSERT_TRUE(Within(std::chrono::seconds(20),
                     [&] { return !cluster_.chunks().Bytes(inode_.value, 1000).empty(); }));
  EXPECT_GE(cluster_.metadata().AnnouncedChunks(inode_), 3 * kChunksOfNewFile);
}

TEST_F(SharedFilesTest, RuleL7AnAppendGoesBehindTheWritesOfAll) {
  Put(0, 0, "!", O_RDWR | O_APPEND);
  EXPECT_EQ(Contents(1), "aaaabbbb!");
}

TEST_F(SharedFilesTest, RuleC9ATruncationTakesItsPlaceAmongTheWritesOfAll) {
  Truncate(5);
  Put(1, 7, "c");
  Put(0, 0, "d");
  EXPECT_EQ(Contents(0), std::string("daaab\0\0c", 8));
}

TEST_F(SharedFilesTest, TwoSharersThatSetTheTimeDoNotWaitForEachOther) {
  AttributeChanges change;
  change.modify_time = WallTime{1000, 0};
  std::thread second([&] { EXPECT_THAT(other_->SetAttributesOf(who_, inode_, change), IsOk()); });
  EXPECT_THAT(mount_->SetAttributesOf(who_, inode_, change), IsOk());
  second.join();
  EXPECT_EQ(Contents(0), "aaaabbbb");
  EXPECT_EQ(cluster_.metadata().Inode(inode_).attributes().modify_time().seconds(), 1000);
}

TEST_F(SharedFilesTest, RuleM8RangesOutliveAChangeOfTheLeader) {
  cluster_.metadata().BeginNewTerm();
  EXPECT_EQ(Sharers(), 2u);
  Put(1, 2, "cc");
  EXPECT_EQ(Contents(1), "aaccbbbb");
}

TEST_F(SharedFilesTest, RuleL1ADescriptorThatSleptDoesNotComeBackBesideSharers) {
  const OpenFilePtr slept = Open(inode_, O_WRONLY).file;
  EXPECT_EQ(Contents(1), "aaaabbbb");
  EXPECT_EQ(Contents(0), "aaaabbbb");
  Close(std::move(files_[0]));  // Opening this one again would recall the sharers.
  cluster_.StopMetaserver();
  clock_.Advance(std::chrono::seconds(45));
  cluster_.metadata().DropSessions();
  cluster_.script().Add(
      {.method = v1::METADATA_OPEN, .status = Status(ErrorCode::kBusy, "later"), .times = 0});
  cluster_.StartMetaserver();
  files_[1].reset();
  other_ = MountAnother();
  files_[1] = ValueOf(other_->Create(who_, kRootInode, "x", 0644, O_WRONLY | O_CREAT)).file;
  cluster_.metadata().ShareDuring(inode_, [&] { Put(1, 0, "new"); });
  cluster_.script().Clear();
  EXPECT_THAT(Write(slept, 0, "old"), StatusIs(ErrorCode::kIoError));
}

}  // namespace
}  // namespace cairn::testing
