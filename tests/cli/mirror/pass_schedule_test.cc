#include "cli/mirror/pass_schedule.h"

#include <gtest/gtest.h>

namespace cairn::mirroring {
namespace {

using enum PassSchedule::Outcome;
using std::chrono::minutes;

TEST(PassScheduleTest, IncompletePassesBackOffUpToTheIntervalUntilOneCompletes) {
  PassSchedule schedule;
  for (const int wait : {1, 2, 4, 8, 15, 15})
    EXPECT_EQ(schedule.After(kIncomplete, minutes(15)), minutes(wait));
  EXPECT_EQ(schedule.After(kComplete, minutes(15)), minutes(15));
  EXPECT_EQ(schedule.After(kIncomplete, minutes(15)), minutes(1));
}

TEST(PassScheduleTest, AnErrorIsRetriedEveryMinuteOrAtAShorterInterval) {
  PassSchedule schedule;
  EXPECT_EQ(schedule.After(kError, minutes(15)), minutes(1));
  EXPECT_EQ(schedule.After(kError, minutes(15)), minutes(1));
  EXPECT_EQ(schedule.After(kError, std::chrono::seconds(5)), std::chrono::seconds(5));
}

}  // namespace
}  // namespace cairn::mirroring
