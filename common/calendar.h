// Days, weeks, months and years in a time zone. Times are seconds since 1970.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/time/time.h"

namespace cairn {

// The lengths that stand for these periods. A multiple stands for several of them.
inline constexpr int64_t kCalendarDaySeconds = 86'400;
inline constexpr int64_t kCalendarWeekSeconds = 7 * kCalendarDaySeconds;
inline constexpr int64_t kCalendarMonthSeconds = 2'629'746;
inline constexpr int64_t kCalendarYearSeconds = 365 * kCalendarDaySeconds;

// Weeks begin on Monday. Thread-safe.
class Calendar {
 public:
  static constexpr size_t kMaxZoneBytes = 64;

  // Takes an IANA name such as "Europe/Berlin". Returns nullopt if this host does not know it.
  static std::optional<Calendar> Load(const std::string& zone);
  // Returns the name of this process's zone, or "UTC" if it has none that Load() takes.
  static std::string LocalZone();
  static bool IsWholeDays(int64_t length) {
    return length % kCalendarDaySeconds == 0 || length % kCalendarMonthSeconds == 0;
  }

  // Returns the number of the period that contains the time. REQUIRES: length > 0.
  int64_t PeriodOf(int64_t time, int64_t length) const;
  // Returns the first moment after `time` that has this time of day, on the first day of a period.
  // REQUIRES: IsWholeDays(length).
  int64_t NextStart(int64_t time, int64_t length, uint32_t seconds_of_day) const;

 private:
  absl::TimeZone zone_;
};

}  // namespace cairn
