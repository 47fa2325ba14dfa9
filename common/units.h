// The parsers for sizes, durations and points in time in options and configuration files. All
// failures are kInvalidArgument, with examples. Callers check their own ranges. Thread-safe.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "common/calendar.h"
#include "common/status.h"

namespace cairn {

// Returns bytes, rounded down and below 2^63: "4096", "1e12", "50M", "1.5 GiB". Case is ignored.
// K, Ki and KiB are 1024 and KB is 1000; likewise M, G, T, P and E.
Result<uint64_t> ParseSize(std::string_view text);
// The same for a number of items: "50000", "50k", "1.5M". All units are powers of 1000.
Result<uint64_t> ParseItemCount(std::string_view text);
// "0 B", "4.0 KiB", "16.0 MiB", "1.5 GiB", "2.0 TiB".
std::string FormatBytes(uint64_t bytes);

struct TimeUnit {
  std::string_view symbol;
  std::string_view noun;
  std::string_view alias;
  uint64_t seconds;
};
inline constexpr std::array<TimeUnit, 7> kTimeUnits = {
    {{"y", "year", "yearly", kCalendarYearSeconds},
     {"mo", "month", "monthly", kCalendarMonthSeconds},
     {"w", "week", "weekly", kCalendarWeekSeconds},
     {"d", "day", "daily", kCalendarDaySeconds},
     {"h", "hour", "hourly", 3600},
     {"m", "minute", "min", 60},
     {"s", "second", "sec", 1}}};
// Returns null for an unknown word. Case matters, because "M" could be minutes or months.
const TimeUnit* FindTimeUnit(std::string_view word);

// A number without a unit is seconds for a timeout. For a retention, "7" may well mean days.
enum class BareNumber { kRefused, kSeconds };

// "90s", "7 days", "1.5h", "1d12h", "02:00:00", "daily". Fails for a fraction of a second.
// python/cairn/_duration.py has the same grammar; tests/common/durations.txt tests both.
Result<std::chrono::seconds> ParseDuration(std::string_view text,
                                           BareNumber bare = BareNumber::kRefused);
// The same in whole milliseconds, up to 200 years so that it converts to nanoseconds: "500ms".
Result<std::chrono::milliseconds> ParseMilliseconds(std::string_view text, BareNumber bare);
// "3 days", "1 hour 30 minutes". It is exact, and ParseDuration() accepts it.
std::string DurationInWords(uint64_t seconds);

// Returns milliseconds since 1970, or 0 for earlier times: "2026-12-30", "2026-12-30 23:00",
// "2026-12-30T23:00:00Z", "23:00" (the latest one), "now", "today", "yesterday" (at 00:00),
// "yesterday 23:00", "10min" or "10min ago". A time without a zone is local.
Result<uint64_t> ParsePointInTime(std::string_view text, uint64_t now_ms);
// "02:00" or "02:00:00", in seconds since midnight. It must be a whole minute.
Result<uint32_t> ParseTimeOfDay(std::string_view text);

}  // namespace cairn
