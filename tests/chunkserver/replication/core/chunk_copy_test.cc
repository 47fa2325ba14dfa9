#include "chunkserver/replication/core/chunk_copy.h"

#include "tests/chunkserver/replication/recovery_fixture.h"

namespace cairn {
namespace {

ChunkCopy CopyWith(ServerId server, uint64_t counter, uint64_t stamp) {
  ChunkCopy copy;
  copy.server = server;
  copy.blocks.info.version = {Epoch(1), counter};
  copy.blocks.info.generation = stamp;
  return copy;
}

ServerId NewestOf(std::vector<ChunkCopy> copies) {
  RankCopies(copies, kA);
  return copies.front().server;
}

TEST(ChunkCopyTest, TheNewestCopyHasSeenTheMostWritesAndCuts) {
  EXPECT_EQ(NewestOf({CopyWith(kA, 5, 1), CopyWith(kB, 6, 1)}), kB);
  EXPECT_EQ(NewestOf({CopyWith(kA, 5, 1), CopyWith(kB, 5, 2)}), kB);
  EXPECT_EQ(NewestOf({CopyWith(kB, 5, 1), CopyWith(kA, 5, 1)}), kA);
}

TEST(ChunkCopyTest, OfTwoHistoriesTheOneThatTwoMembersShareWins) {
  EXPECT_EQ(NewestOf({CopyWith(kA, 9, 1), CopyWith(kB, 5, 2), CopyWith(kC, 4, 2)}), kB);
  EXPECT_EQ(NewestOf({CopyWith(kA, 4, 2), CopyWith(kB, 6, 1), CopyWith(kC, 5, 1)}), kB);
}

TEST(ChunkCopyTest, TwoMembersThatLostTheirCachesDoNotVouchForEachOther) {
  std::vector<ChunkCopy> copies = {CopyWith(kA, 6, 1), CopyWith(kB, 5, 1), CopyWith(kC, 4, 1)};
  EXPECT_TRUE(IsVouchedFor(copies[1], copies));
  EXPECT_FALSE(IsVouchedFor(copies[2], copies));
  copies[1].complete = false;
  copies[2].complete = false;
  EXPECT_FALSE(IsVouchedFor(copies[1], copies));
}

TEST(ChunkCopyTest, AChunkBelongsToAFileThatListsItOrMayYet) {
  EXPECT_TRUE(BelongsToFile(UseOfChunk(true), {.having = 1, .lacking = 2, .stamp = 1}));
  EXPECT_TRUE(BelongsToFile(UseOfChunk(false), {.having = 2, .lacking = 1, .stamp = 1}));
  EXPECT_TRUE(BelongsToFile(UseOfChunk(false), {.having = 1, .lacking = 1, .stamp = 1}));
  EXPECT_FALSE(BelongsToFile(UseOfChunk(false, 2), {.having = 1, .lacking = 1, .stamp = 1}));
  EXPECT_FALSE(BelongsToFile(UseOfChunk(false), {.having = 1, .lacking = 2, .stamp = 1}));
  EXPECT_FALSE(BelongsToFile({}, {.having = 2, .lacking = 1, .stamp = 1}));
}

TEST(ChunkCopyTest, AListingOfMoreBlocksThanAChunkHasIsRefused) {
  v1::ListBlocksResponse listing;
  listing.mutable_crcs()->Resize(kMaxChunkSize / kBlockSize, 0);
  EXPECT_TRUE(CopyOfListing(kB, listing).has_value());
  listing.add_crcs(0);
  EXPECT_FALSE(CopyOfListing(kB, listing).has_value());
}

}  // namespace
}  // namespace cairn
