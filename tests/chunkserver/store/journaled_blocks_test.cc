#include "chunkserver/store/journaled_blocks.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn {
namespace {

using testing::ElementsAre;
using BlockList = std::vector<uint32_t>;

constexpr ChunkId kJournaled{InodeId(3), 1};

TEST(JournaledBlocksTest, ASyncOfTheFileCoversOnlyWhatCameBeforeIt) {
  JournaledBlocks journal;
  journal.NoteWrite(kJournaled, BlockList{1, 2, 3}, 10);
  journal.NoteRowsWritten(kJournaled);
  journal.NoteWrite(kJournaled, BlockList{2, 4}, 11);
  journal.NoteOtherChange(kJournaled, BlockList{3}, 12);
  journal.NoteWrite(kJournaled, BlockList{5}, 13);
  EXPECT_THAT(journal.Pending(kJournaled), ElementsAre(5));
  EXPECT_THAT(journal.TakeUpTo(kJournaled, 10), ElementsAre(1));
  EXPECT_THAT(journal.WithRows(kJournaled, BlockList{3, 1, 2, 3, 5}), ElementsAre(2, 3));
  EXPECT_EQ(journal.row_count(), 2u);
  EXPECT_THAT(journal.TakeUpTo(kJournaled, 13), ElementsAre(2, 3));
  EXPECT_FALSE(journal.Knows(kJournaled));
  EXPECT_EQ(journal.row_count(), 0u);
}

TEST(JournaledBlocksTest, AChunkHasOnlySoManyPendingBlocks) {
  JournaledBlocks journal;
  journal.NoteWrite(kJournaled, BlockList{1}, 1);
  EXPECT_FALSE(journal.CanAddPending(kJournaled, JournaledBlocks::kMaxPendingPerChunk));
  EXPECT_TRUE(journal.ChunksWithRows().empty());
  journal.NoteRowsWritten(kJournaled);
  EXPECT_TRUE(journal.CanAddPending(kJournaled, JournaledBlocks::kMaxPendingPerChunk));
  EXPECT_THAT(journal.ChunksWithRows(), ElementsAre(kJournaled));
}

}  // namespace
}  // namespace cairn
