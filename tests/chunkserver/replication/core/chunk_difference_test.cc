#include "chunkserver/replication/core/chunk_difference.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/chunkserver/replication/core/rows.h"

namespace cairn::rows {
namespace {

TEST(ChunkDifferenceTest, OnlyBlocksThatDifferOrAreSuspectTravelAndHolesAreMade) {
  ChunkBlocks theirs = Blocks("axc-ef");
  theirs.suspect[2] = true;
  const BlockDifference difference = DifferenceOf(Blocks("abcd-"), Listed(theirs));
  EXPECT_THAT(difference.copy, testing::ElementsAre(false, true, true, true, false, false));
  EXPECT_THAT(difference.absent, testing::ElementsAre(false, false, false, false, true, true));
}

TEST(ChunkDifferenceTest, RunsAreSplitAtTheLongestPiece) {
  using testing::FieldsAre;
  EXPECT_THAT(PiecesOf({true, true, true, false, true}, 2),
              testing::ElementsAre(FieldsAre(0u, 2u), FieldsAre(2u, 3u), FieldsAre(4u, 5u)));
}

TEST(ChunkDifferenceTest, AListingIsEqualOnlyWithTheSameLastRequestAndWithoutSuspicion) {
  ChunkInfo own = Blocks("a").info;
  EXPECT_FALSE(IsListedEqual({}, own));
  ChunkListing listing = {{own.id, SummaryOf(own)}};
  EXPECT_TRUE(IsListedEqual(listing, own));
  listing[own.id].set_suspect(true);
  EXPECT_FALSE(IsListedEqual(listing, own));
  listing[own.id].set_suspect(false);
  ++own.last_sequence;
  EXPECT_FALSE(IsListedEqual(listing, own));
}

TEST(ChunkDifferenceTest, RuleC6HalfACopyClaimsOnlyWhatBothSidesHave) {
  const ChunkInfo half = HalfCopiedRow(Blocks("n", 5, 1).info, Listed(Blocks("o", 3, 2)));
  EXPECT_EQ(half.version.counter, 3u);
  EXPECT_EQ(half.generation, 1u);
  EXPECT_FALSE(IsHalfCopy(half));
  v1::ListBlocksResponse absent;
  absent.set_absent(true);
  EXPECT_TRUE(IsHalfCopy(HalfCopiedRow(Blocks("n").info, absent)));
}

TEST(ChunkDifferenceTest, AMemberIsAskedToKeepWhatItCannotKnowToBeOverruled) {
  const ChunkInfo own = Blocks("a", 5).info;
  EXPECT_TRUE(MustAskToKeep(own, Blocks("b", 5).info, false));
  EXPECT_FALSE(MustAskToKeep(own, Blocks("b", 4).info, false));
  EXPECT_TRUE(MustAskToKeep(own, Blocks("b", 4).info, true));
  EXPECT_TRUE(MustAskToKeep(own, Blocks("a", 4).info, true));
  EXPECT_FALSE(MustAskToKeep(own, own, true));
  EXPECT_FALSE(MustAskToKeep(own, Blocks("b", 6).info, true));
}

}  // namespace
}  // namespace cairn::rows
