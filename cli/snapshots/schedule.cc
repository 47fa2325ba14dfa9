#include "cli/snapshots/schedule.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "cli/output/quantities.h"
#include "cli/snapshots/retention.h"
#include "common/calendar.h"
#include "common/units.h"

namespace cairn {
namespace {

bool SparesSnapshots(const v1::SnapshotSchedule& schedule) {
  return schedule.spared_until_seconds() > SystemClock().WallNow().seconds;
}

Result<v1::SnapshotSchedule> ParseSchedule(const ScheduleOptions& options) {
  ASSIGN_OR_RETURN(v1::SnapshotSchedule schedule, ParseRetention(options.keep.value_or("")));
  ASSIGN_OR_RETURN(const uint64_t seconds, ParseSnapshotInterval(options.every.value_or("")));
  schedule.set_every_seconds(seconds);
  if (options.at ||
      seconds % kCalendarMonthSeconds == 0) {  // An average month could skip February.
    ASSIGN_OR_RETURN(const uint32_t at, ParseTimeOfDay(options.at.value_or("00:00")));
    schedule.set_at_seconds(at);
  }
  return schedule;
}

// A mount or a leader of 0.3 would ignore the newer fields silently.
Status CheckWithoutCalendar(const v1::ScheduleSnapshotsRequest& request,
                            const v1::ListSnapshotsResponse& before) {
  if (request.schedule().has_at_seconds()) {
    return {ErrorCode::kNotSupported,
            "--at and monthly intervals need cluster version 4 and a mount of release 0.4"};
  }
  const auto& snapshots = before.snapshots();
  const auto scheduled = std::ranges::count_if(snapshots, &v1::SnapshotInfo::is_scheduled);
  if (request.skips_grace() || scheduled == 0 ||
      (before.has_schedule() && KeepsAtLeast(request.schedule(), before.schedule()))) {
    return OkStatus();
  }
  return Status::Error(ErrorCode::kNotSupported,
                       "the new retention may prune up to {}. Confirm with --no-grace; the one-day "
                       "grace period needs cluster version 4 and a mount of release 0.4",
                       CountText(static_cast<uint64_t>(scheduled), "existing snapshot"));
}

Result<v1::ListSnapshotsResponse> FetchSchedule(const MountCaller& mount) {
  v1::ListSnapshotsRequest request;
  request.set_asks_for_calendar(true);
  v1::ListSnapshotsResponse list;
  RETURN_IF_ERROR(mount.Call(v1::FILES_LIST_SNAPSHOTS, request, list));
  return list;
}

}  // namespace

void AddScheduleOptions(CLI::App& verb, ScheduleOptions& options) {
  CLI::Option* every =
      AddTextOption(verb, "--every", options.every, "Snapshot interval: 15min, 1h, daily");
  CLI::Option* keep =
      AddTextOption(verb, "--keep", options.keep, "Retention policy: 24h,7d,4w,12mo");
  every->needs(keep);
  keep->needs(every);
  AddTextOption(verb, "--at", options.at, "Local time of day: 02:00")->needs(every);
  verb.add_flag("--no-grace", options.no_grace,
                "Prune existing snapshots without the one-day grace period")
      ->needs(every);
  verb.add_flag("--off", options.off, "Remove the schedule but keep its snapshots")
      ->excludes(every)
      ->excludes(keep);
  verb.footer(
      "24h,7d,4w keeps the newest snapshot of each of the last 24 hours, 7 days and 4 weeks that\n"
      "have one. The units are s, min (or m), h, d, w, mo and y. Manual snapshots are never\n"
      "pruned.");
}

Result<uint32_t> ChangeSchedule(const ScheduleOptions& options, const MountCaller& mount,
                                const Console& console) {
  if (!options.every && !options.off) return 0;
  v1::ScheduleSnapshotsRequest request;
  request.set_skips_grace(options.no_grace);
  if (options.every) {
    ASSIGN_OR_RETURN(*request.mutable_schedule(), ParseSchedule(options));
    ASSIGN_OR_RETURN(const v1::ListSnapshotsResponse before, FetchSchedule(mount));
    if (before.supports_calendar()) {
      request.mutable_schedule()->set_time_zone(Calendar::LocalZone());
    } else {
      RETURN_IF_ERROR(CheckWithoutCalendar(request, before));
    }
  }
  v1::ScheduleSnapshotsResponse response;
  RETURN_IF_ERROR(mount.Change(v1::FILES_SCHEDULE_SNAPSHOTS, request, response));
  if (MayMeanMonths(request.schedule())) {
    console.err << "cairn: warning: the unit m means minutes. Write mo for months.\n";
  }
  if (!response.trouble().empty()) {
    console.err << "cairn: warning: this schedule only prunes, and takes no snapshots: "
                << response.trouble() << "\n";
  }
  return response.unkept_snapshots();
}

Json JsonOfSchedule(const v1::ListSnapshotsResponse& list) {
  if (!list.has_schedule()) return nullptr;
  const v1::SnapshotSchedule& schedule = list.schedule();
  Json json = {{"every_seconds", schedule.every_seconds()},
               {"keep", RetentionText(schedule)},
               {"trouble", list.schedule_trouble()}};
  if (!schedule.time_zone().empty()) json["time_zone"] = schedule.time_zone();
  if (schedule.has_at_seconds()) json["at"] = TimeOfDayText(schedule.at_seconds());
  if (SparesSnapshots(schedule)) json["spared_until"] = schedule.spared_until_seconds();
  return json;
}

void PrintSnapshotSchedule(const v1::ListSnapshotsResponse& list, uint32_t unkept_snapshots,
                           const Console& console) {
  const v1::SnapshotSchedule& schedule = list.schedule();
  console.out << ScheduleInWords(schedule);
  if (unkept_snapshots > 0) {
    console.out << fmt::format("This retention prunes {}.\n",
                               CountText(unkept_snapshots, "existing snapshot"));
  }
  if (SparesSnapshots(schedule)) {
    console.out << fmt::format("No snapshot from before the change is pruned until {}.\n",
                               LocalTime(schedule.spared_until_seconds()));
  }
  if (list.schedule_trouble().empty()) return;
  console.out << Paint(console, Colour::kWarning,
                       "The last attempt failed: " + list.schedule_trouble())
              << "\n";
}

}  // namespace cairn
