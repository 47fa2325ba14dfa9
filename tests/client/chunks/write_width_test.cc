#include "client/chunks/write_width.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace cairn::client {
namespace {

class WriteWidthTest : public ::testing::Test {
 protected:
  // Writes for so long at these rates, and returns the share of the time that was narrow.
  double Write(int seconds, uint64_t wide_rate, uint64_t narrow_rate) {
    constexpr int kStepsPerSecond = 100;
    int narrow = 0;
    for (int step = 0; step < seconds * kStepsPerSecond; ++step) {
      narrow += width_.is_narrow() ? 1 : 0;
      now_ = now_ + Duration(std::chrono::seconds(1)) / kStepsPerSecond;
      if (reads_) width_.NoteSmallRead(now_);
      const uint64_t rate =
          narrow_rate * static_cast<uint64_t>(std::min(width_.narrow_eighths(), needed_eighths_)) /
          static_cast<uint64_t>(needed_eighths_);
      width_.NoteAcknowledged(width_.is_narrow() ? rate : wide_rate, now_);
    }
    return static_cast<double>(narrow) / (seconds * kStepsPerSecond);
  }

  BootTime now_{std::chrono::hours(1)};
  bool reads_ = true;
  int needed_eighths_ = 1;  // With fewer, the narrow rate is not reached.
  WriteWidth width_;
};

TEST_F(WriteWidthTest, WritesMakeWayOnlyWhileThereAreSmallReads) {
  reads_ = false;
  EXPECT_EQ(Write(5, 100, 100), 0);
  reads_ = true;
  EXPECT_GT(Write(1, 100, 100), 0.95);
  reads_ = false;
  Write(2, 100, 100);
  EXPECT_FALSE(width_.is_narrow());
}

TEST_F(WriteWidthTest, OneChunkIsEnoughWhereTheOwnLinkIsTheLimit) {
  Write(1, 100, 100);
  EXPECT_GT(Write(200, 100, 100), 0.98);
}

TEST_F(WriteWidthTest, ALongerChainGetsAsMuchOfTheWindowAsItNeeds) {
  Write(5, 100, 100);
  EXPECT_EQ(width_.narrow_eighths(), WriteWidth::kFewestEighths);
  needed_eighths_ = 3;
  EXPECT_EQ(Write(20, 100, 100), 1);
  EXPECT_EQ(width_.narrow_eighths(), 3);
}

TEST_F(WriteWidthTest, TriesBecomeRareWhereMoreChunksAreFaster) {
  EXPECT_LT(Write(200, 100, 25), 0.02);
  EXPECT_LT(Write(200, 100, 70), 0.03);
}

TEST_F(WriteWidthTest, AChangeOfTheRateIsNoticedWithinASecond) {
  Write(5, 100, 100);
  ASSERT_TRUE(width_.is_narrow());
  EXPECT_LT(Write(1, 100, 40), 0.6);
}

TEST_F(WriteWidthTest, AfterAPauseAWriterBeginsWide) {
  Write(5, 100, 100);
  now_ = now_ + std::chrono::seconds(2);
  width_.NoteAcknowledged(100, now_);
  EXPECT_FALSE(width_.is_narrow());
}

}  // namespace
}  // namespace cairn::client
