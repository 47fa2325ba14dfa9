#include "metaserver/leader/sessions/range_table.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

namespace cairn::testing {
namespace {

class RangeTableTest : public ::testing::Test {
 protected:
  static constexpr SessionId kFirst{1};
  static constexpr SessionId kSecond{2};

  static v1::WriteRange Bytes(uint64_t begin, uint64_t end) {
    v1::WriteRange range;
    range.set_begin(begin);
    range.set_end(end);
    return range;
  }
  // Returns the end of what the session got, or 0.
  uint64_t Add(SessionId session, uint64_t begin, uint64_t end) {
    table_.Join(session);
    return table_.Add(session, Bytes(begin, end)).value_or(v1::WriteRange()).end();
  }

  RangeTable table_;
};

TEST_F(RangeTableTest, RuleL15NeighboursMayShareABlockButNoByte) {
  EXPECT_EQ(Add(kFirst, 10, 20), 20u);
  EXPECT_EQ(Add(kSecond, 19, 30), 0u);
  EXPECT_EQ(Add(kSecond, 0, 11), 0u);
  EXPECT_EQ(Add(kSecond, 0, 100), 0u);
  EXPECT_EQ(Add(kSecond, 20, 30), 30u);
  EXPECT_EQ(Add(kSecond, 0, 10), 10u);
  EXPECT_EQ(Add(kFirst, 12, 18), 18u);
  table_.Remove(kFirst);
  EXPECT_EQ(Add(kSecond, 5, 25), 25u);
}

TEST_F(RangeTableTest, RuleL15EverySequenceOfFourRequestsAgreesWithAnOwnerForEachByte) {
  constexpr uint64_t kLength = 4;
  std::vector<std::pair<uint64_t, uint64_t>> all;
  for (uint64_t end = 1; end <= kLength; ++end) {
    for (uint64_t begin = 0; begin < end; ++begin) all.emplace_back(begin, end);
  }
  const size_t choices = all.size();
  for (size_t sequence = 0; sequence < choices * choices * choices * choices; ++sequence) {
    table_ = {};
    std::vector<SessionId> owners(kLength);
    size_t rest = sequence;
    for (const SessionId session : {kFirst, kSecond, kFirst, kSecond}) {
      const auto [begin, end] = all[rest % choices];
      rest /= choices;
      bool free = true;
      for (uint64_t byte = begin; byte < end; ++byte) {
        free = free && (owners[byte] == SessionId() || owners[byte] == session);
      }
      ASSERT_EQ(Add(session, begin, end), free ? end : 0) << sequence;
      for (uint64_t byte = begin; free && byte < end; ++byte) owners[byte] = session;
    }
  }
}

TEST_F(RangeTableTest, RuleM8UnknownRangesOverlapAllOfOthers) {
  table_.JoinWithUnknownRanges(kFirst);
  EXPECT_THAT(table_.Overlapping(kSecond, Bytes(5, 6)), ::testing::ElementsAre(kFirst));
  EXPECT_EQ(Add(kFirst, 5, 6), 6u);
  table_.Remove(kFirst);
  EXPECT_EQ(Add(kSecond, 5, 6), 6u);
}

TEST_F(RangeTableTest, ASequentialWriterGetsAsMuchAgainUpToItsNeighbour) {
  constexpr uint64_t kRun = kSequentialBytes;
  Add(kSecond, 3 * kRun, 4 * kRun);
  EXPECT_EQ(Add(kFirst, 0, kRun - 1), kRun - 1);
  EXPECT_EQ(Add(kFirst, kRun - 1, kRun), kRun);
  EXPECT_EQ(Add(kFirst, kRun, kRun + 1), 2 * kRun + 1);
  EXPECT_EQ(Add(kFirst, 2 * kRun, 2 * kRun + 2), 3 * kRun);
}

TEST_F(RangeTableTest, AfterAnOverlapOnlyAVeryLongRunGetsMore) {
  table_.NoteOverlap();
  Add(kFirst, 0, kSequentialBytes);
  constexpr uint64_t kRun = kSequentialBytesAfterOverlap;
  EXPECT_EQ(Add(kFirst, kSequentialBytes, kRun), kRun);
  EXPECT_EQ(Add(kFirst, kRun, kRun + 1), 2 * kRun + 1);
}

TEST_F(RangeTableTest, EachSessionHasAnEqualShareAndAdjacentRangesCountOnce) {
  constexpr uint64_t kSessions = 1024;
  constexpr uint64_t kShare = kMaxRangesOfFile / kSessions;
  for (uint64_t id = 1; id <= kSessions; ++id) table_.Join(SessionId(id));
  for (uint64_t i = 0; i < kShare; ++i) Add(kFirst, 2 * i, 2 * i + 1);
  EXPECT_FALSE(table_.HasTooMany(kFirst));
  Add(kFirst, 2 * kShare, 2 * kShare + 1);
  EXPECT_TRUE(table_.HasTooMany(kFirst));
  EXPECT_FALSE(table_.HasTooMany(kSecond));
  Add(kFirst, 1, 2);
  EXPECT_FALSE(table_.HasTooMany(kFirst));
}

}  // namespace
}  // namespace cairn::testing
