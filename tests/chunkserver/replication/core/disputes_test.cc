#include "chunkserver/replication/core/disputes.h"

#include <gtest/gtest.h>

#include "tests/chunkserver/replication/core/rows.h"

namespace cairn::rows {
namespace {

class DisputesTest : public testing::Test {
 protected:
  Disputes Of(bool restarted, bool third_is_complete = true) const {
    return Disputes(kSelf, restarted,
                    {{kSecond, true, &second_}, {kThird, third_is_complete, &third_}});
  }
  static ChunkListing Having(const ChunkBlocks& blocks) {
    return {{blocks.info.id, SummaryOf(blocks.info)}};
  }

  const ChunkBlocks own_ = Blocks("a", 5);
  ChunkListing second_ = Having(own_);
  ChunkListing third_ = Having(own_);
};

TEST_F(DisputesTest, APrimaryThatWasActiveAllAlongMindsOnlyMembersThatAreAhead) {
  second_ = Having(Blocks("o", 4));
  third_.clear();
  EXPECT_FALSE(Of(false).IsDisputed(own_.info, false));
  second_ = Having(Blocks("n", 6));
  EXPECT_TRUE(Of(false).IsDisputed(own_.info, false));
}

TEST_F(DisputesTest, ARestartedPrimaryMindsEveryDifference) {
  EXPECT_FALSE(Of(true).IsDisputed(own_.info, false));
  EXPECT_TRUE(Of(true).IsDisputed(own_.info, true));
  third_.clear();
  EXPECT_TRUE(Of(true).IsDisputed(own_.info, false));
  EXPECT_TRUE(Of(true).IsOnlyLacking(own_.info));
  second_ = Having(Blocks("o", 4));
  EXPECT_FALSE(Of(true).IsOnlyLacking(own_.info));
}

TEST_F(DisputesTest, TheLackOfAMemberThatHasLostItsPageCacheIsNoVote) {
  const std::vector<ChunkCopy> copies = {{.server = kSecond, .blocks = own_}};
  EXPECT_EQ(Of(true).VotesOf(copies).lacking, 2u);
  EXPECT_TRUE(Of(true).IsOwnStateSafe(copies));
  EXPECT_EQ(Of(true, false).VotesOf(copies).lacking, 1u);
  EXPECT_FALSE(Of(true, false).IsOwnStateSafe(copies));
}

}  // namespace
}  // namespace cairn::rows
