#include "cli/snapshots/retention.h"

#include <algorithm>
#include <charconv>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "cli/output/output.h"
#include "common/calendar.h"
#include "common/printable.h"
#include "common/units.h"

namespace cairn {
namespace {

constexpr size_t kLongestQuotedRetention = 60;

constexpr uint64_t kMinuteSeconds = 60;
constexpr uint64_t kHourSeconds = 3600;

std::string PeriodsInWords(const v1::SnapshotSchedule::Keep& keep) {
  const auto* unit = std::ranges::find(kTimeUnits, keep.period_seconds(), &TimeUnit::seconds);
  if (unit != kTimeUnits.end()) return CountText(keep.count(), unit->noun);
  return fmt::format("{} of {}", CountText(keep.count(), "period"),
                     SnapshotIntervalText(keep.period_seconds()));
}

std::optional<v1::SnapshotSchedule::Keep> ParsePeriods(absl::string_view text) {
  text = absl::StripAsciiWhitespace(text);
  uint32_t count = 0;
  const auto [stopped, error] = std::from_chars(text.data(), text.data() + text.size(), count);
  const TimeUnit* unit = FindTimeUnit({stopped, text.data() + text.size()});
  if (unit == nullptr || error != std::errc()) return std::nullopt;
  v1::SnapshotSchedule::Keep periods;
  periods.set_count(count);
  periods.set_period_seconds(unit->seconds);
  return periods;
}

}  // namespace

Result<v1::SnapshotSchedule> ParseRetention(std::string_view text) {
  const auto refuse = [&](std::string_view cause) {
    return Fail(ErrorCode::kInvalidArgument,
                "the retention '{}' {}: 24h,7d,4w keeps a snapshot of each of the last 24 hours, 7 "
                "days and 4 weeks",
                Printable(text, kLongestQuotedRetention), cause);
  };
  if (text.empty()) return refuse("would keep nothing");
  v1::SnapshotSchedule schedule;
  for (const absl::string_view part : absl::StrSplit(std::string(text), ',')) {
    const std::optional<v1::SnapshotSchedule::Keep> periods = ParsePeriods(part);
    if (!periods) return refuse("is not a list of counts with the units s, min, h, d, w, mo or y");
    if (periods->count() == 0) return refuse("has a part that would keep nothing");
    for (const v1::SnapshotSchedule::Keep& earlier : schedule.keep()) {
      if (earlier.period_seconds() == periods->period_seconds()) return refuse("has a unit twice");
    }
    *schedule.add_keep() = *periods;
  }
  return schedule;
}

std::string RetentionText(const v1::SnapshotSchedule& schedule) {
  std::string text;
  for (const v1::SnapshotSchedule::Keep& keep : schedule.keep()) {
    const auto* unit = std::ranges::find(kTimeUnits, keep.period_seconds(), &TimeUnit::seconds);
    if (!text.empty()) text += ',';
    // A program may have set any period.
    text += unit == kTimeUnits.end()
                ? fmt::format("{}x{}", keep.count(), SnapshotIntervalText(keep.period_seconds()))
                : fmt::format("{}{}", keep.count(), unit->symbol);
  }
  return text;
}

Result<uint64_t> ParseSnapshotInterval(std::string_view text) {
  ASSIGN_OR_RETURN(const std::chrono::seconds time, ParseDuration(text));
  if (time.count() > 0) return static_cast<uint64_t>(time.count());
  return Fail(ErrorCode::kInvalidArgument,
              "invalid interval '{}' (examples: 15min, 1h, daily, 1mo)",
              Printable(text, kLongestQuotedRetention));
}

std::string SnapshotIntervalText(uint64_t seconds) {
  const auto* unit = std::ranges::find_if(
      kTimeUnits, [&](const TimeUnit& each) { return seconds % each.seconds == 0; });
  return fmt::format("{}{}", seconds / unit->seconds, unit->symbol);
}

std::string TimeOfDayText(uint32_t seconds) {
  return fmt::format("{:02}:{:02}", seconds / kHourSeconds, seconds / kMinuteSeconds % 60);
}

std::string ScheduleInWords(const v1::SnapshotSchedule& schedule) {
  std::string text = "A snapshot is taken every " + SnapshotIntervalText(schedule.every_seconds());
  if (schedule.has_at_seconds()) {
    text += fmt::format(" at {} {}", TimeOfDayText(schedule.at_seconds()),
                        Printable(schedule.time_zone()));
  }
  text += ".\nThe newest one of each of the last ";
  uint64_t most = 1;  // Every part keeps the newest snapshot.
  for (int i = 0; i < schedule.keep_size(); ++i) {
    if (i > 0) text += i + 1 < schedule.keep_size() ? ", " : " and ";
    text += PeriodsInWords(schedule.keep(i));
    most += std::max(schedule.keep(i).count(), 1u) - 1;
  }
  return fmt::format("{} is kept: at most {}.\n", text, CountText(most, "snapshot"));
}

bool MayMeanMonths(const v1::SnapshotSchedule& schedule) {
  const auto has_short_period = [](const v1::SnapshotSchedule::Keep& keep) {
    return keep.period_seconds() < kCalendarMonthSeconds;
  };
  const auto& parts = schedule.keep();
  const auto minutes =
      std::ranges::find(parts, kMinuteSeconds, &v1::SnapshotSchedule::Keep::period_seconds);
  if (minutes == parts.end()) {
    return schedule.every_seconds() < kHourSeconds && !parts.empty() &&
           std::ranges::none_of(parts, has_short_period);
  }
  return schedule.every_seconds() >= kHourSeconds ||
         (minutes != parts.begin() && std::prev(minutes)->period_seconds() >= kCalendarDaySeconds);
}

bool KeepsAtLeast(const v1::SnapshotSchedule& schedule, const v1::SnapshotSchedule& other) {
  return std::ranges::all_of(other.keep(), [&](const v1::SnapshotSchedule::Keep& wanted) {
    return std::ranges::any_of(schedule.keep(), [&](const v1::SnapshotSchedule::Keep& keep) {
      return keep.period_seconds() == wanted.period_seconds() && keep.count() >= wanted.count();
    });
  });
}

}  // namespace cairn
