#include "common/calendar.h"

#include <gtest/gtest.h>

namespace cairn {
namespace {

int64_t UtcSeconds(int year, int month, int day, int hour = 0, int minute = 0) {
  return absl::CivilSecond(year, month, day, hour, minute) - absl::CivilSecond();
}

Calendar BerlinCalendar() {
  return Calendar::Load("Europe/Berlin").value_or(Calendar());
}

TEST(CalendarTest, PeriodsBeginAtLocalMidnight) {
  const Calendar calendar = BerlinCalendar();
  const int64_t monday_and_new_year = UtcSeconds(2028, 12, 31, 23);
  for (const int64_t length :
       {kCalendarDaySeconds, kCalendarWeekSeconds, kCalendarMonthSeconds, kCalendarYearSeconds}) {
    EXPECT_EQ(calendar.PeriodOf(monday_and_new_year, length),
              calendar.PeriodOf(monday_and_new_year - 1, length) + 1);
  }
  EXPECT_EQ(calendar.NextStart(UtcSeconds(2027, 2, 2), kCalendarMonthSeconds, 7200),
            UtcSeconds(2027, 3, 1, 1));
}

TEST(CalendarTest, SummerTimeNeitherSkipsNorDoublesADay) {
  const Calendar calendar = BerlinCalendar();
  int64_t time = UtcSeconds(2027, 1, 1);
  for (int day = 0; day < 365; ++day) {
    time = calendar.NextStart(time, kCalendarDaySeconds, /*seconds_of_day=*/9000);
    ASSERT_EQ((time - UtcSeconds(2027, 1, 1)) / kCalendarDaySeconds, day);
  }
}

TEST(CalendarTest, AZoneIsANameAndNoPath) {
  for (const char* zone : {"", "localtime", "/etc/localtime", "Europe/../UTC", "Europe/Nowhere"}) {
    EXPECT_FALSE(Calendar::Load(zone)) << zone;
  }
}

}  // namespace
}  // namespace cairn
