#include "cli/trash/trash_text.h"

#include <gtest/gtest.h>

#include "cli/output/quantities.h"
#include "common/units.h"

namespace cairn {
namespace {

TEST(TrashTextTest, ARetentionIsReadAsItIsWritten) {
  for (const char* text : {"off", "90s", "90m", "36h", "3650d"}) {
    EXPECT_EQ(TrashRetentionText(ParseTrashRetention(text).value_or(1)), text);
  }
  for (const char* text : {"", "7", "0s", "-1d", "3651d", "4294967297s"}) {
    EXPECT_FALSE(ParseTrashRetention(text)) << text;
  }
}

TEST(TrashTextTest, ATimeIsADurationAgoOrAsTheListShowsIt) {
  EXPECT_EQ(ParsePointInTime("1m", 100'000).value_or(1), 40'000u);
  EXPECT_EQ(ParsePointInTime("99999999999d", 100'000).value_or(1), 0u);
  EXPECT_EQ(ParsePointInTime(LocalTime(1'800'000'000), 0).value_or(1), 1'800'000'000'000u);
  EXPECT_EQ(ParsePointInTime(LocalTime(1'800'000'000).substr(11), 1'800'000'030'000).value_or(1),
            1'800'000'000'000u);
  EXPECT_EQ(ParsePointInTime(LocalTime(1'800'000'000).substr(11), 1'800'086'000'000).value_or(1),
            1'800'000'000'000u);
  EXPECT_FALSE(ParsePointInTime("2026-11-26 noon", 0));
}

}  // namespace
}  // namespace cairn
