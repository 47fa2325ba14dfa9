// What becomes of a file when a range of it is given room, zeros, a hole, or a copy.
#include "client/ranges/range_writer.h"

#include <fcntl.h>
#include <linux/falloc.h>

#include <thread>

#include "tests/client/mount_fixture.h"

namespace cairn::testing {
namespace {

constexpr int kKeepSize = FALLOC_FL_KEEP_SIZE;
constexpr int kPunchHole = FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE;
constexpr int kZeroRange = FALLOC_FL_ZERO_RANGE;

class FileRangesTest : public MountTest {
 protected:
  Status Allocate(const OpenFilePtr& file, int mode, uint64_t offset, uint64_t length,
                  uint32_t uid = 0) {
    return mount_->Allocate(uid, file, mode, offset, length);
  }
  struct stat Stat() { return mount_->GetAttributes(inode_)->attributes; }
  uint64_t RoomTaken() { return static_cast<uint64_t>(Stat().st_blocks) * 512; }
  uint64_t Size() { return static_cast<uint64_t>(Stat().st_size); }
};

TEST_F(FileRangesTest, AllocationTakesRoomAndMakesTheFileLonger) {
  OpenFilePtr file = Create("a");
  ASSERT_TRUE(Write(file, 0, "begin").ok());
  ASSERT_TRUE(Allocate(file, 0, 0, 5'000'000).ok());
  EXPECT_EQ(Size(), 5'000'000u);
  EXPECT_EQ(SizeAtServer(), 5'000'000u);
  EXPECT_EQ(RoomTaken(), (5'000'000 + kBlockSize - 1) / kBlockSize * kBlockSize);
  EXPECT_EQ(Read(file, 0, 8), std::string("begin\0\0\0", 8));
  Close(file);
}

TEST_F(FileRangesTest, TheRoomIsRightIfTheFirstWriteIsAnsweredLast) {
  const OpenFilePtr file = Create("a");
  const uint64_t far = 100 * kBlockSize;
  ASSERT_TRUE(Write(file, 2 * far, Pattern(kBlockSize)).ok());
  ASSERT_TRUE(mount_->Fsync(file).ok());
  const auto answer_first_last = [&](const std::function<void()>& two_writes) {
    cluster_.script().Add({v1::CHUNK_WRITE, OkStatus(), /*run_first=*/true, /*hold=*/true, 2});
    const std::jthread writer(two_writes);
    EXPECT_TRUE(cluster_.script().AwaitHeld(2));
    cluster_.script().LetGoInReverse();
  };
  answer_first_last([&] {
    EXPECT_TRUE(Write(file, 0, Pattern(kBlockSize)).ok());
    EXPECT_TRUE(Write(file, far, Pattern(2 * kBlockSize)).ok());
    EXPECT_TRUE(mount_->Fsync(file).ok());
  });
  EXPECT_EQ(RoomTaken(), 4 * kBlockSize);
  // The edge of the hole gets zeros, and then the whole block goes.
  answer_first_last([&] { EXPECT_TRUE(Allocate(file, kPunchHole, far + 1, far - 1).ok()); });
  EXPECT_EQ(RoomTaken(), 3 * kBlockSize);
  Close(file);
}

TEST_F(FileRangesTest, RoomBehindTheEndLeavesTheSize) {
  OpenFilePtr file = Create("a");
  ASSERT_TRUE(Write(file, 0, "begin").ok());
  ASSERT_TRUE(Allocate(file, kKeepSize, 0, 3 << 20).ok());
  EXPECT_EQ(Size(), 5u);
  EXPECT_EQ(RoomTaken(), 3u << 20);
  Close(file);
}

TEST_F(FileRangesTest, AHoleReadsAsZerosAndGivesItsRoomBack) {
  const std::string bytes = Pattern(2 << 20);
  OpenFilePtr file = Create("a");
  ASSERT_TRUE(Write(file, 0, bytes).ok());
  const uint64_t begin = 3 * kBlockSize - 7;
  const uint64_t end = (1 << 20) + 5 * kBlockSize + 9;
  ASSERT_TRUE(Allocate(file, kPunchHole, begin, end - begin).ok());
  std::string expected = bytes;
  expected.replace(begin, end - begin, end - begin, '\0');
  EXPECT_EQ(Read(file, 0, 2 << 20), expected);
  EXPECT_EQ(Size(), 2u << 20);
  const uint64_t whole_blocks = (1 << 20) + 5 * kBlockSize - 3 * kBlockSize;
  EXPECT_EQ(RoomTaken(), (2u << 20) - whole_blocks);
  Close(file);
}

TEST_F(FileRangesTest, AHoleInsideOneBlockTakesOnlyItsBytes) {
  OpenFilePtr file = Create("a");
  ASSERT_TRUE(Write(file, 0, Pattern(kBlockSize)).ok());
  ASSERT_TRUE(Allocate(file, kPunchHole, 10, 20).ok());
  std::string expected = Pattern(kBlockSize);
  expected.replace(10, 20, 20, '\0');
  EXPECT_EQ(Read(file, 0, kBlockSize), expected);
  Close(file);
}

TEST_F(FileRangesTest, AHoleInAHoleWritesNothing) {
  OpenFilePtr file = Create("a");
  ASSERT_TRUE(Write(file, 5 << 20, "end").ok());
  ASSERT_TRUE(mount_->Fsync(file).ok());
  const uint64_t written = cluster_.script().Count(v1::CHUNK_WRITE);
  ASSERT_TRUE(Allocate(file, kPunchHole, 100, 3 << 20).ok());
  EXPECT_EQ(cluster_.script().Count(v1::CHUNK_WRITE), written);
  Close(file);
}

TEST_F(FileRangesTest, ZerosReplaceBytesAndMayMakeTheFileLonger) {
  const std::string bytes = Pattern(10'000);
  OpenFilePtr file = Create("a");
  ASSERT_TRUE(Write(file, 0, bytes).ok());
  ASSERT_TRUE(Allocate(file, kZeroRange, 100, 20'000).ok());
  EXPECT_EQ(Size(), 20'100u);
  EXPECT_EQ(Read(file, 0, 30'000), bytes.substr(0, 100) + std::string(20'000, '\0'));
  Close(file);
}

TEST_F(FileRangesTest, ACopyMovesNoWholeBlockThroughTheMount) {
  const std::string bytes = Pattern((3 << 20) + 100);
  OpenFilePtr source = Create("source");
  ASSERT_TRUE(Write(source, 0, bytes).ok());
  ASSERT_TRUE(mount_->Fsync(source).ok());
  const uint64_t sent = cluster_.chunks().bytes_written();
  OpenFilePtr target = Create("target");
  uint64_t copied = 0;
  while (true) {
    const auto part = mount_->CopyRange(0, {source, copied, 1 << 30}, target, copied);
    ASSERT_TRUE(part.has_value()) << part.error().ToString();
    if (*part == 0) break;
    copied += *part;
  }
  ASSERT_TRUE(mount_->Fsync(target).ok());
  EXPECT_EQ(copied, bytes.size());
  EXPECT_EQ(cluster_.chunks().bytes_written(), sent + 100);
  EXPECT_EQ(Read(target, 0, 4 << 20), bytes);
  Close(source);
  Close(target);
}

TEST_F(FileRangesTest, HolesOfTheSourceStayHoles) {
  OpenFilePtr source = Create("source");
  ASSERT_TRUE(Write(source, 0, std::string(kBlockSize, 'x')).ok());
  ASSERT_TRUE(Write(source, (4 << 20) - kBlockSize, std::string(kBlockSize, 'y')).ok());
  OpenFilePtr target = Create("target");
  const auto copied = mount_->CopyRange(0, {source, 0, 4 << 20}, target, 0);
  ASSERT_TRUE(copied.has_value()) << copied.error().ToString();
  EXPECT_EQ(*copied, 4u << 20);
  EXPECT_EQ(Size(), 4u << 20);
  EXPECT_EQ(RoomTaken(), 2u * kBlockSize);
  Close(source);
  Close(target);
}

}  // namespace
}  // namespace cairn::testing
