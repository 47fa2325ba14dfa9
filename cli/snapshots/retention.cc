#include "cli/snapshots/retention.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "common/printable.h"

namespace cairn {
namespace {

constexpr size_t kLongestQuotedRetention = 60;

struct PeriodUnit {
  char letter;
  uint64_t seconds;
};
constexpr std::array<PeriodUnit, 6> kPeriodUnits = {
    {{'y', 31'536'000}, {'w', 604'800}, {'d', 86'400}, {'h', 3600}, {'m', 60}, {'s', 1}}};

std::optional<v1::SnapshotSchedule::Keep> ParsePeriods(absl::string_view text) {
  text = absl::StripAsciiWhitespace(text);
  if (text.size() < 2) return std::nullopt;
  const auto* unit = std::ranges::find(kPeriodUnits, text.back(), &PeriodUnit::letter);
  uint32_t count = 0;
  const char* end = text.data() + text.size() - 1;
  const auto [stopped, error] = std::from_chars(text.data(), end, count);
  if (unit == kPeriodUnits.end() || error != std::errc() || stopped != end) return std::nullopt;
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
    if (!periods) return refuse("is no list of counts with the units s, m, h, d, w or y");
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
    const auto* unit = std::ranges::find(kPeriodUnits, keep.period_seconds(), &PeriodUnit::seconds);
    if (!text.empty()) text += ',';
    // A program may have set any period.
    text += unit == kPeriodUnits.end()
                ? fmt::format("{}x{}", keep.count(), SnapshotIntervalText(keep.period_seconds()))
                : fmt::format("{}{}", keep.count(), unit->letter);
  }
  return text;
}

Result<uint64_t> ParseSnapshotInterval(std::string_view text) {
  const std::optional<v1::SnapshotSchedule::Keep> time = ParsePeriods({text.data(), text.size()});
  if (time && time->count() > 0) return time->count() * time->period_seconds();
  return Fail(ErrorCode::kInvalidArgument, "'{}' is no interval: 15m, 1h, 1d or 1w",
              Printable(text, kLongestQuotedRetention));
}

std::string SnapshotIntervalText(uint64_t seconds) {
  const auto* unit = std::ranges::find_if(
      kPeriodUnits, [&](const PeriodUnit& each) { return seconds % each.seconds == 0; });
  return fmt::format("{}{}", seconds / unit->seconds, unit->letter);
}

}  // namespace cairn
