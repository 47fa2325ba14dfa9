#include "cli/output/quantities.h"

#include <gtest/gtest.h>

namespace cairn {
namespace {

TEST(LocalTimeTest, HasDateAndTime) {
  EXPECT_EQ(LocalTime(1000000000).size(), 19u);
}

TEST(LocalTimeTest, TimeLeftIsRoundedUp) {
  EXPECT_EQ(TimeLeft(0), "time left unknown");
  EXPECT_EQ(TimeLeft(1), "about 1 s");
  EXPECT_EQ(TimeLeft(90), "about 90 s");
  EXPECT_EQ(TimeLeft(121), "about 3 min");
  EXPECT_EQ(TimeLeft(90 * 60 + 1), "about 2 h");
  EXPECT_EQ(TimeLeft(49 * 3600), "about 3 d");
}

}  // namespace
}  // namespace cairn
