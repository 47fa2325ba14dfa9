#include "common/calendar.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <string_view>

#include "absl/strings/ascii.h"

namespace cairn {
namespace {

int64_t PeriodOfDay(absl::CivilDay day, int64_t length) {
  constexpr absl::CivilDay kMonday(1969, 12, 29);
  if (length % kCalendarYearSeconds == 0) return day.year() / (length / kCalendarYearSeconds);
  if (length % kCalendarMonthSeconds == 0) {
    return (absl::CivilMonth(day) - absl::CivilMonth(1970, 1)) / (length / kCalendarMonthSeconds);
  }
  return (day - kMonday) / (length / kCalendarDaySeconds);
}

}  // namespace

// Abseil would also open any path, and "localtime" differs from host to host.
std::optional<Calendar> Calendar::Load(const std::string& zone) {
  const auto is_allowed = [](unsigned char letter) {
    return absl::ascii_isalnum(letter) || letter == '/' || letter == '_' || letter == '+' ||
           letter == '-';
  };
  const bool is_name = !zone.empty() && zone.size() <= kMaxZoneBytes &&
                       absl::ascii_isupper(static_cast<unsigned char>(zone.front())) &&
                       std::ranges::all_of(zone, is_allowed);
  Calendar calendar;
  if (!is_name || !absl::LoadTimeZone(zone, &calendar.zone_)) return std::nullopt;
  return calendar;
}

std::string Calendar::LocalZone() {
  constexpr std::string_view kDatabase = "zoneinfo/";
  const char* variable = std::getenv("TZ");  // NOLINT(concurrency-mt-unsafe)
  std::string zone = variable == nullptr ? "/etc/localtime" : variable;
  if (zone.starts_with(':')) zone.erase(0, 1);
  std::error_code error;
  if (zone.starts_with('/')) zone = std::filesystem::canonical(zone, error).string();
  if (const size_t at = zone.rfind(kDatabase); at != std::string::npos) {
    zone.erase(0, at + kDatabase.size());
  }
  return zone != "Etc/UTC" && Load(zone) ? zone : "UTC";
}

int64_t Calendar::PeriodOf(int64_t time, int64_t length) const {
  if (!IsWholeDays(length)) return time / length;
  return PeriodOfDay(absl::ToCivilDay(absl::FromUnixSeconds(time), zone_), length);
}

// FromCivil maps a time that summer time skips or repeats to one moment.
int64_t Calendar::NextStart(int64_t time, int64_t length, uint32_t seconds_of_day) const {
  for (absl::CivilDay day = absl::ToCivilDay(absl::FromUnixSeconds(time), zone_);; ++day) {
    if (PeriodOfDay(day, length) == PeriodOfDay(day - 1, length)) continue;
    const int64_t start =
        absl::ToUnixSeconds(absl::FromCivil(absl::CivilSecond(day) + seconds_of_day, zone_));
    if (start > time) return start;
  }
}

}  // namespace cairn
