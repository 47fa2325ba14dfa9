#include "cli/output/quantities.h"

#include <gtest/gtest.h>

namespace cairn {
namespace {

TEST(LocalTimeTest, HasDateAndTime) {
  EXPECT_EQ(LocalTime(1000000000).size(), 19u);
}

}  // namespace
}  // namespace cairn
