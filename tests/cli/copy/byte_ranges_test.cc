#include "cli/copy/byte_ranges.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn::copying {
namespace {

using ::testing::ElementsAre;
using ::testing::Pair;

ByteRanges RangesOf(std::initializer_list<Range> added) {
  ByteRanges ranges;
  for (const Range range : added) ranges.Add(range);
  return ranges;
}

TEST(ByteRangesTest, MergesRangesThatOverlapOrTouch) {
  EXPECT_THAT(RangesOf({{10, 20}, {30, 40}, {50, 60}, {20, 35}, {5, 5}}).ranges(),
              ElementsAre(Pair(10, 40), Pair(50, 60)));
}

TEST(ByteRangesTest, TheComplementEndsWithTheFile) {
  EXPECT_THAT(RangesOf({{0, 10}, {20, 30}, {90, 200}}).Complement(50).ranges(),
              ElementsAre(Pair(10, 20), Pair(30, 50)));
}

TEST(ByteRangesTest, APieceComesFromOneRange) {
  ByteRanges ranges = RangesOf({{0, 10}, {20, 30}});
  EXPECT_EQ(ranges.TakeFirst(8).end, 8u);
  EXPECT_EQ(ranges.TakeFirst(8).end, 10u);
  EXPECT_EQ(ranges.CountBytes(), 10u);
}

}  // namespace
}  // namespace cairn::copying
