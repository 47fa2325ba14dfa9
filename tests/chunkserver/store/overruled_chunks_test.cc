#include "chunkserver/store/overruled_chunks.h"

#include <algorithm>
#include <filesystem>

#include "common/disk_room.h"
#include "tests/chunkserver/store/store_fixture.h"

namespace cairn {
namespace {

class OverruledChunksTest : public StoreTest {
 protected:
  static constexpr uint64_t kTotalBytes = uint64_t{100} << 30;

  OverruledChunksTest() { space_ = DiskSpace{kTotalBytes, kTotalBytes / 2}; }
  // The contents of the files in aside/, in the order of their names.
  std::vector<std::string> Kept() const {
    std::vector<std::string> files;
    for (const auto& entry : std::filesystem::directory_iterator(directory_ + "/aside")) {
      files.push_back(entry.path());
    }
    std::sort(files.begin(), files.end());
    for (std::string& file : files) file = LoadFile(PosixFiles(), file).value();
    return files;
  }
  // The disk has `available_bytes` until a file of aside/ is deleted, and plenty from then on.
  void LeaveUntilOneIsDeleted(uint64_t available_bytes) {
    space_ = DiskSpace{kTotalBytes, available_bytes};
    watcher_ = [this](const DiskOperation& operation, bool /*after*/) {
      if (operation.name != "remove" || operation.path.find("/aside/") == std::string::npos) return;
      space_ = DiskSpace{kTotalBytes, kTotalBytes / 2};
    };
  }
};

TEST_F(OverruledChunksTest, ADroppedChunkKeepsItsBytesAndCostsNoFlush) {
  ASSERT_OK(Fill(0, 5, 'a'));
  ASSERT_OK(SealAll());
  int flushes = 0;
  watcher_ = [&flushes](const DiskOperation& operation, bool /*after*/) {
    flushes += operation.name.starts_with("sync") ? 1 : 0;
  };
  ASSERT_OK(store_->DropAside(kChunk));
  watcher_ = nullptr;
  EXPECT_EQ(flushes, 0);
  EXPECT_EQ(ReadText(0, 5), "absent");
  ASSERT_OK(Fill(0, 2, 'b'));
  KillAndOpen();
  EXPECT_EQ(ReadText(0, 3), std::string("bb\0", 3));
  EXPECT_THAT(Kept(), testing::ElementsAre("aaaaa"));
}

TEST_F(OverruledChunksTest, ACopyKeepsTheBytesFromBeforeTheFirstOverwrite) {
  ASSERT_OK(Fill(0, 5, 'a'));
  ASSERT_OK(store_->CopyAside(kChunk));
  ASSERT_OK(Fill(0, 2, 'b'));
  ASSERT_OK(store_->CopyAside(kChunk));
  EXPECT_EQ(ReadText(0, 5), "bbaaa");
  EXPECT_THAT(Kept(), testing::ElementsAre("aaaaa"));
}

TEST_F(OverruledChunksTest, ANearlyFullDiskMakesNoCopy) {
  ASSERT_OK(Fill(0, 5, 'a'));
  space_ = DiskSpace{kTotalBytes, kTotalBytes / 20};
  ASSERT_OK(store_->CopyAside(kChunk));
  EXPECT_THAT(Kept(), testing::IsEmpty());
}

TEST_F(OverruledChunksTest, TheOldestGiveWayBeforeTheDiskIsNearlyFull) {
  const ChunkId older{InodeId(2002), 0};
  ASSERT_OK(Fill(0, 1, 'o', older));
  ASSERT_OK(Fill(0, 1, 'n'));
  ASSERT_OK(store_->DropAside(older));
  ASSERT_OK(SealAll());
  ASSERT_OK(store_->DropAside(kChunk));
  ASSERT_OK(store_->SealIdle());
  EXPECT_THAT(Kept(), testing::ElementsAre("n", "o"));
  LeaveUntilOneIsDeleted(kTotalBytes / 18);
  ASSERT_OK(store_->SealIdle());
  EXPECT_THAT(Kept(), testing::ElementsAre("n"));
}

TEST_F(OverruledChunksTest, TheyGiveWayAtOnceToAWriteThatFindsNoRoom) {
  ASSERT_OK(Fill(0, 1, 'o'));
  ASSERT_OK(store_->DropAside(kChunk));
  CloseAndOpen();
  LeaveUntilOneIsDeleted(0);
  EXPECT_OK(Fill(0, 1, 'n'));
  EXPECT_THAT(Kept(), testing::IsEmpty());
}

TEST_F(OverruledChunksTest, ASuspectBlockCanBeFetchedAsItIs) {
  ASSERT_OK(Fill(0, size_t{2} * kBlockSize, 'a'));
  FlipByte(0);
  KillAndOpen();
  const Result<ChunkRead> read = store_->FetchUnverified(kChunk, 0, 2);
  ASSERT_OK(read);
  EXPECT_EQ(Text(read->data.bytes()), RawText(0, size_t{2} * kBlockSize));
  EXPECT_EQ(read->crcs, PieceCrcs(0, read->data.bytes()));
  EXPECT_EQ(CodeOf(store_->FetchBlocks(kChunk, 0, 1)), ErrorCode::kCorruption);
}

TEST_F(OverruledChunksTest, TheyGiveWayBeforeTheDiskGetsNoMoreGroups) {
  ASSERT_OK(Fill(0, 1, 'o'));
  ASSERT_OK(store_->DropAside(kChunk));
  LeaveUntilOneIsDeleted((kTotalBytes / 10) + kLargestAdmissionReserve);
  ASSERT_OK(store_->SealIdle());
  EXPECT_THAT(Kept(), testing::IsEmpty());
}

TEST_F(OverruledChunksTest, RuleC11WhatARestoreSetAsideDoesNotGiveWay) {
  const ChunkId other{InodeId(2002), 0};
  ASSERT_OK(Fill(0, 1, 'r'));
  ASSERT_OK(Fill(0, 1, 'o', other));
  ASSERT_OK(store_->SetAsideNow(kChunk, kGroup));
  ASSERT_OK(store_->DropAside(other));
  space_ = DiskSpace{kTotalBytes, kTotalBytes / 100};
  ASSERT_OK(store_->SealIdle());
  EXPECT_THAT(Kept(), testing::ElementsAre("r"));
}

TEST_F(OverruledChunksTest, TheirSizeIsReportedUntilTheyAreDeleted) {
  ASSERT_OK(Fill(0, kBlockSize, 'a'));
  ASSERT_OK(store_->DropAside(kChunk));
  EXPECT_EQ(store_->Counters().reclaimable_bytes, kBlockSize);
  KillAndOpen();
  ASSERT_OK(SealAll());
  EXPECT_EQ(store_->Counters().reclaimable_bytes, kBlockSize);
  LeaveUntilOneIsDeleted(kTotalBytes / 20);
  ASSERT_OK(SealAll());
  EXPECT_EQ(store_->Counters().reclaimable_bytes, 0u);
}

}  // namespace
}  // namespace cairn
