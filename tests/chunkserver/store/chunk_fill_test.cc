#include "chunkserver/store/chunk_fill.h"

#include <sys/stat.h>

#include "tests/chunkserver/store/store_fixture.h"

namespace cairn {
namespace {

constexpr uint32_t kMiB = 1 << 20;

class ChunkFillTest : public StoreTest {
 protected:
  Status FillWith(FillKind fill, uint32_t offset, uint32_t length, bool ordered = false) {
    return store_->Write({.id = kChunk,
                          .group = kGroup,
                          .file = file_,
                          .version = {Epoch(1), ++version_},
                          .offset = offset,
                          .data = {},
                          .crcs = {},
                          .fill = fill,
                          .fill_bytes = length,
                          .session = SessionId(5),
                          .sequence = version_,
                          .ordered = ordered,
                          .below = below_});
  }
  uint64_t RoomTaken() const {
    struct stat attributes {};
    EXPECT_EQ(stat(PathOf(kChunk).c_str(), &attributes), 0);
    return static_cast<uint64_t>(attributes.st_blocks) * 512;
  }
  uint32_t Present() { return *store_->PresentBlocks(kChunk); }

  std::string below_;
};

TEST_F(ChunkFillTest, ZerosTakeRoomOnDisk) {
  ASSERT_OK(FillWith(FillKind::kZero, 64 * kBlockSize, 32 * kBlockSize));
  EXPECT_EQ(Present(), 32u);
  EXPECT_EQ(RoomTaken(), 32u * kBlockSize);
  EXPECT_EQ(ReadText(0, 128 * kBlockSize), std::string(128 * kBlockSize, '\0'));
}

TEST_F(ChunkFillTest, OnlyBlocksThatHideALowerLayerStayInAHoleAndOnlyOthersAreAllocated) {
  ASSERT_OK(Fill(0, size_t{2} * kBlockSize, 'a'));
  below_ = "\x12";
  ASSERT_OK(FillWith(FillKind::kHole, 0, 8 * kBlockSize));
  EXPECT_THAT(store_->LoadPresence(kChunk).value()->rows, testing::ElementsAre(0x12));
  EXPECT_EQ(RoomTaken(), 0u);
  EXPECT_EQ(ReadText(0, 8 * kBlockSize), std::string(size_t{8} * kBlockSize, '\0'));
  below_ = "\x1e";
  ASSERT_OK(FillWith(FillKind::kAllocate, 0, 6 * kBlockSize));
  EXPECT_THAT(store_->LoadPresence(kChunk).value()->rows, testing::ElementsAre(0x33));
}

TEST_F(ChunkFillTest, AllocationLeavesWhatWasWritten) {
  ASSERT_OK(Fill(5 * kBlockSize, 3 * kBlockSize, 'a'));
  ASSERT_OK(FillWith(FillKind::kAllocate, 0, kMiB));
  EXPECT_EQ(Present(), kMiB / kBlockSize);
  EXPECT_EQ(ReadText(5 * kBlockSize, 4 * kBlockSize),
            std::string(3 * kBlockSize, 'a') + std::string(kBlockSize, '\0'));
}

TEST_F(ChunkFillTest, ZerosReplaceWhatWasWritten) {
  ASSERT_OK(Fill(0, 40 * kBlockSize, 'a'));
  ASSERT_OK(FillWith(FillKind::kZero, kBlockSize, 50 * kBlockSize));
  EXPECT_EQ(Present(), 51u);
  EXPECT_EQ(ReadText(0, 2 * kBlockSize),
            std::string(kBlockSize, 'a') + std::string(kBlockSize, '\0'));
}

TEST_F(ChunkFillTest, AHoleGivesTheRoomBack) {
  ASSERT_OK(Fill(0, kMiB, 'a'));
  ASSERT_OK(FillWith(FillKind::kHole, 2 * kBlockSize, 100 * kBlockSize));
  EXPECT_EQ(Present(), kMiB / kBlockSize - 100);
  EXPECT_EQ(RoomTaken(), kMiB - 100 * kBlockSize);
  EXPECT_EQ(ReadText(kBlockSize, 2 * kBlockSize),
            std::string(kBlockSize, 'a') + std::string(kBlockSize, '\0'));
}

TEST_F(ChunkFillTest, RuleC10AChunkOfHolesIsThere) {
  ASSERT_OK(FillWith(FillKind::kHole, 0, kMiB));
  EXPECT_EQ(ReadText(0, 4), std::string(4, '\0'));
  EXPECT_EQ(Present(), 0u);
  ASSERT_OK(SealAll());
  CloseAndOpen();
  EXPECT_EQ(ReadText(0, 4), std::string(4, '\0'));
}

// Holes before the range stay holes although files are given room from their start on.
TEST_F(ChunkFillTest, RoomIsTakenOnlyWhereItWasAskedFor) {
  ASSERT_OK(Fill(3 * kBlockSize, kBlockSize, 'a'));
  ASSERT_OK(FillWith(FillKind::kAllocate, 100 * kBlockSize, 10 * kBlockSize));
  EXPECT_EQ(RoomTaken(), 11u * kBlockSize);
  EXPECT_EQ(ReadText(3 * kBlockSize, kBlockSize), std::string(kBlockSize, 'a'));
}

TEST_F(ChunkFillTest, WhatHasRoomIsWrittenOnAFullDisk) {
  ASSERT_OK(FillWith(FillKind::kAllocate, 0, 10 * kBlockSize));
  space_ = DiskSpace{uint64_t{1} << 30, 0};
  CloseAndOpen();  // an open store trusts for a while in what it heard of the disk
  ASSERT_OK(Fill(0, 10 * kBlockSize, 'a'));
  EXPECT_EQ(Fill(0, 11 * kBlockSize, 'b').code(), ErrorCode::kNoSpace);
  EXPECT_EQ(FillWith(FillKind::kAllocate, 0, kMiB).code(), ErrorCode::kNoSpace);
  ASSERT_OK(FillWith(FillKind::kHole, 0, 5 * kBlockSize));
  EXPECT_EQ(Present(), 5u);
}

TEST_F(ChunkFillTest, RuleC5AFilledChunkIsUnsealedFirstAndSealedAsItIs) {
  ASSERT_OK(Fill(0, kBlockSize, 'a'));
  ASSERT_OK(SealAll());
  ASSERT_OK(FillWith(FillKind::kHole, 0, kBlockSize));
  EXPECT_FALSE(IsSealed());
  KillAndOpen();
  EXPECT_EQ(ReadText(0, 4), std::string(4, '\0'));
  EXPECT_TRUE(store_->Suspects(kGroup).empty());
}

TEST_F(ChunkFillTest, AKillOnTheWayLeavesTheOldOrTheNewBytes) {
  for (const FillKind fill : {FillKind::kHole, FillKind::kZero}) {
    for (int step = 0; step < 40; ++step) {
      ASSERT_OK(Fill(0, 4 * kBlockSize, 'a'));
      if (!KillAtStep(step, [&] { (void)FillWith(fill, kBlockSize, 2 * kBlockSize); })) break;
      for (const uint32_t block : {1u, 2u}) {
        const std::string found = ReadText(block * kBlockSize, kBlockSize);
        const bool is_one =
            found == std::string(kBlockSize, 'a') || found == std::string(kBlockSize, '\0');
        // Or it is suspect, and says so.
        EXPECT_TRUE(is_one || found.size() < 32) << "step " << step;
      }
      EXPECT_EQ(ReadText(0, kBlockSize), std::string(kBlockSize, 'a'));
      ASSERT_OK(store_->Drop(kChunk));
    }
  }
}

TEST_F(ChunkFillTest, OnlyWholeBlocksInsideTheChunkAreFilled) {
  EXPECT_EQ(FillWith(FillKind::kZero, 100, kBlockSize).code(), ErrorCode::kInvalidArgument);
  EXPECT_EQ(FillWith(FillKind::kZero, 0, 100).code(), ErrorCode::kInvalidArgument);
  EXPECT_EQ(FillWith(FillKind::kZero, 0, 0).code(), ErrorCode::kInvalidArgument);
  EXPECT_EQ(FillWith(FillKind::kZero, kBlockSize, kMinChunkSize).code(),
            ErrorCode::kInvalidArgument);
}

}  // namespace
}  // namespace cairn
