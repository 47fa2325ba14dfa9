#include "metaserver/snapshots/retention.h"

#include <algorithm>
#include <optional>

#include "absl/time/time.h"
#include "metaserver/snapshots/snapshot_rows.h"

namespace cairn {
namespace {

constexpr uint64_t kLongestPeriodSeconds = uint64_t{3660} * 24 * 3600;
constexpr int kMostKeepRules = 16;

bool IsValidPeriod(uint64_t seconds) {
  return seconds > 0 && seconds <= kLongestPeriodSeconds;
}

// `own` has the newest first.
void MarkKept(const std::vector<const v1::SnapshotRow*>& own,
              const v1::SnapshotSchedule::Keep& keep, std::vector<bool>& is_kept) {
  std::optional<uint64_t> last;
  uint32_t periods = 0;
  for (size_t i = 0; i < own.size() && periods < keep.count(); ++i) {
    const uint64_t period = static_cast<uint64_t>(own[i]->time().seconds()) /
                            std::max<uint64_t>(keep.period_seconds(), 1);
    if (period == last) continue;
    last = period;
    ++periods;
    is_kept[i] = true;
  }
}

}  // namespace

Status CheckSchedule(const v1::SnapshotSchedule& schedule) {
  if (!IsValidPeriod(schedule.every_seconds())) {
    return {ErrorCode::kInvalidArgument, "snapshots must be between a second and ten years apart"};
  }
  if (schedule.keep_size() > kMostKeepRules) {
    return Status::Error(ErrorCode::kInvalidArgument, "a retention has at most {} parts",
                         kMostKeepRules);
  }
  uint64_t kept = 0;
  for (const v1::SnapshotSchedule::Keep& keep : schedule.keep()) {
    if (!IsValidPeriod(keep.period_seconds())) {
      return {ErrorCode::kInvalidArgument, "a period must be between a second and ten years long"};
    }
    kept += keep.count();
  }
  if (kept == 0) return {ErrorCode::kInvalidArgument, "the retention would keep no snapshot"};
  // The next one is taken before any is pruned.
  if (kept < kMostSnapshotsOfDirectory) return OkStatus();
  return Status::Error(ErrorCode::kInvalidArgument, "the retention keeps {} snapshots, at most {}",
                       kept, kMostSnapshotsOfDirectory - 1);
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
         (schedule.uid() == 0 || schedule.uid() == origin.uid());
}

std::vector<v1::SnapshotRow> ChooseToPrune(const std::vector<v1::SnapshotRow>& snapshots,
                                           const v1::SnapshotSchedule& schedule) {
  std::vector<const v1::SnapshotRow*> own;
  for (const v1::SnapshotRow& snapshot : snapshots) {
    if (IsOfSchedule(snapshot, schedule)) own.push_back(&snapshot);
  }
  std::ranges::reverse(own);
  std::vector<bool> is_kept(own.size());
  for (const v1::SnapshotSchedule::Keep& keep : schedule.keep()) MarkKept(own, keep, is_kept);
  std::vector<v1::SnapshotRow> pruned;
  for (size_t i = own.size(); i > 1; --i) {  // The newest stays in any case.
    if (!is_kept[i - 1]) pruned.push_back(*own[i - 1]);
  }
  return pruned;
}

}  // namespace cairn
