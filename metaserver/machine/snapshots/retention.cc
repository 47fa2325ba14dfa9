#include "metaserver/machine/snapshots/retention.h"

#include <algorithm>
#include <optional>

#include "absl/time/time.h"
#include "common/calendar.h"
#include "common/printable.h"
#include "metaserver/machine/rows/snapshot_rows.h"

namespace cairn {
namespace {

constexpr uint64_t kLongestPeriodSeconds = uint64_t{3660} * 24 * 3600;
constexpr int kMostKeepRules = 16;

bool IsValidPeriod(uint64_t seconds) {
  return seconds > 0 && seconds <= kLongestPeriodSeconds;
}

// `own` has the newest first.
void MarkKept(const std::vector<const v1::SnapshotRow*>& own,
              const v1::SnapshotSchedule::Keep& keep, const std::optional<Calendar>& calendar,
              std::vector<bool>& is_kept) {
  const auto length = static_cast<int64_t>(std::max<uint64_t>(keep.period_seconds(), 1));
  std::optional<int64_t> last;
  uint32_t periods = 0;
  for (size_t i = 0; i < own.size() && periods < keep.count(); ++i) {
    const int64_t time = own[i]->time().seconds();
    const int64_t period = calendar ? calendar->PeriodOf(time, length) : time / length;
    if (period == last) continue;
    last = period;
    ++periods;
    is_kept[i] = true;
  }
}

Status CheckCalendar(const v1::SnapshotSchedule& schedule) {
  if (schedule.time_zone().empty() && !schedule.has_at_seconds()) return OkStatus();
  if (!Calendar::Load(schedule.time_zone())) {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "the leader does not know the time zone '{}': install tzdata there",
                         Printable(schedule.time_zone(), Calendar::kMaxZoneBytes));
  }
  if (!schedule.has_at_seconds()) return OkStatus();
  if (schedule.at_seconds() >= kCalendarDaySeconds) {
    return {ErrorCode::kInvalidArgument, "the time of day is out of range"};
  }
  if (Calendar::IsWholeDays(static_cast<int64_t>(schedule.every_seconds()))) return OkStatus();
  return {ErrorCode::kInvalidArgument, "a time of day needs an interval of days, weeks or months"};
}

bool KeepsTheSame(const v1::SnapshotSchedule& one, const v1::SnapshotSchedule& other) {
  const auto equal = [](const auto& left, const auto& right) {
    return left.count() == right.count() && left.period_seconds() == right.period_seconds();
  };
  return one.every_seconds() == other.every_seconds() && one.time_zone() == other.time_zone() &&
         one.uid() == other.uid() && std::ranges::equal(one.keep(), other.keep(), equal);
}

}  // namespace

Status CheckSchedule(const v1::SnapshotSchedule& schedule) {
  if (!IsValidPeriod(schedule.every_seconds())) {
    return {ErrorCode::kInvalidArgument, "snapshots must be between a second and ten years apart"};
  }
  RETURN_IF_ERROR(CheckCalendar(schedule));
  if (schedule.keep_size() > kMostKeepRules) {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "a retention policy can have at most {} rules", kMostKeepRules);
  }
  uint64_t kept = 0;
  for (const v1::SnapshotSchedule::Keep& keep : schedule.keep()) {
    if (!IsValidPeriod(keep.period_seconds())) {
      return {ErrorCode::kInvalidArgument, "a period must be between a second and ten years long"};
    }
    kept += keep.count();
  }
  if (kept == 0) {
    return {ErrorCode::kInvalidArgument, "the retention policy would keep no snapshots"};
  }
  // The next one is taken before any is pruned.
  if (kept < kMostSnapshotsOfDirectory) return OkStatus();
  return Status::Error(ErrorCode::kInvalidArgument,
                       "the retention policy would keep {} snapshots, but the limit is {}", kept,
                       kMostSnapshotsOfDirectory - 1);
}

std::string NameAfterTime(const v1::Time& time, const std::set<std::string>& taken) {
  const std::string plain = absl::FormatTime(
      "%Y-%m-%d_%H%M%S", absl::FromUnixSeconds(time.seconds()), absl::UTCTimeZone());
  std::string name = plain;
  for (int number = 2; taken.contains(name); ++number) name = fmt::format("{}-{}", plain, number);
  return name;
}

bool IsOfSchedule(const v1::SnapshotRow& snapshot, const v1::SnapshotSchedule& schedule) {
  const v1::SnapshotOrigin& origin = snapshot.origin();
  return IsShown(snapshot) && origin.maker() == v1::SnapshotOrigin::SCHEDULE &&
         (schedule.is_restricted() ? origin.is_restricted()
                                   : schedule.uid() == 0 || schedule.uid() == origin.uid());
}

std::vector<v1::SnapshotRow> ChooseToPrune(const std::vector<v1::SnapshotRow>& snapshots,
                                           const v1::SnapshotSchedule& schedule) {
  std::vector<const v1::SnapshotRow*> own;
  for (const v1::SnapshotRow& snapshot : snapshots) {
    if (IsOfSchedule(snapshot, schedule)) own.push_back(&snapshot);
  }
  std::ranges::reverse(own);
  std::vector<bool> is_kept(own.size());
  const std::optional<Calendar> calendar = Calendar::Load(schedule.time_zone());
  for (const auto& keep : schedule.keep()) MarkKept(own, keep, calendar, is_kept);
  std::vector<v1::SnapshotRow> pruned;
  for (size_t i = own.size(); i > 1; --i) {  // The newest stays in any case.
    if (!is_kept[i - 1]) pruned.push_back(*own[i - 1]);
  }
  return pruned;
}

void SpareExisting(const std::vector<v1::SnapshotRow>& snapshots,
                   const v1::SnapshotSchedule& before, const v1::Time& now,
                   v1::SnapshotSchedule& schedule) {
  if (KeepsTheSame(before, schedule)) {
    schedule.set_spared_era(before.spared_era());
    schedule.set_spared_until_seconds(before.spared_until_seconds());
    return;
  }
  for (const v1::SnapshotRow& snapshot : snapshots) {
    if (!IsOfSchedule(snapshot, schedule)) continue;
    schedule.set_spared_era(snapshot.era());
    schedule.set_spared_until_seconds(now.seconds() + kCalendarDaySeconds);
  }
}

bool IsSpared(const v1::SnapshotRow& snapshot, const v1::SnapshotSchedule& schedule,
              const v1::Time& now) {
  return snapshot.era() <= schedule.spared_era() && now.seconds() < schedule.spared_until_seconds();
}

int64_t NextSnapshotSeconds(const v1::SnapshotSchedule& schedule, int64_t last_seconds) {
  constexpr int64_t kEarlyTimerSeconds = 10;  // Timers follow another clock.
  const auto every = static_cast<int64_t>(schedule.every_seconds());
  const std::optional<Calendar> calendar = Calendar::Load(schedule.time_zone());
  if (!calendar || !schedule.has_at_seconds()) return last_seconds + every;
  return calendar->NextStart(last_seconds + kEarlyTimerSeconds, every, schedule.at_seconds());
}

}  // namespace cairn
