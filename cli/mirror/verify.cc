// Compares a target with the snapshot of its last pass. It relies on no diff, hole or checksum.
#include <nlohmann/json.hpp>

#include "cli/copy/copy_run.h"
#include "cli/mirror/apply_changes.h"
#include "cli/mirror/passes.h"
#include "cli/mirror/target_changes.h"
#include "common/calendar.h"
#include "common/hash.h"

namespace cairn::mirroring {
namespace {

constexpr uint32_t kDailyParts = 30;

Status CheckIsOwnTarget(const Mirror& mirror, const MirrorTarget& target) {
  const Result<std::optional<TargetState>> state = LoadTargetState(target.root());
  if (!state) return target.WithPath(state.error());
  if (*state && mirror.Owns(**state) && (*state)->promoted_time == 0) return OkStatus();
  return target.WithPath(Status::Error(
      ErrorCode::kNotFound, "it is not the target of mirror {}, or was promoted", mirror.name()));
}

Result<TargetState> LockOwnTarget(const Mirror& mirror, MirrorTarget& target) {
  RETURN_IF_ERROR(CheckIsOwnTarget(mirror, target));
  const Status locked = target.Lock();
  // No pass can change a read-only disk either.
  if (locked.code() != ErrorCode::kReadOnly || target.cairn() != nullptr) RETURN_IF_ERROR(locked);
  // The previous holder of the lock may have promoted it.
  RETURN_IF_ERROR(CheckIsOwnTarget(mirror, target));
  ASSIGN_OR_RETURN(const std::optional<TargetState> state, target.LoadState());
  return state.value_or(TargetState());
}

// Returns whether somebody has changed the target, so that a part would not repair it.
Result<bool> PrepareRepair(const VerifyOptions& options, const MirrorTarget& target,
                           TargetState& state, copying::CopyReport& report) {
  ASSIGN_OR_RETURN(const bool is_changed, IsChangedByOthers(state, target));
  if (is_changed) RETURN_IF_ERROR(KeepPresentState(target, "repair", report));
  state.without.merge(NamesGivenUp(options.tuning.preserved));
  RETURN_IF_ERROR(target.SaveState(state));
  return is_changed;
}

// The next pass would take the repairs for somebody else's changes.
Status PublishRepairs(const v1::SnapshotInfo& snapshot, const MirrorTarget& target,
                      TargetState& state) {
  if (state.is_clean()) {
    ASSIGN_OR_RETURN(state.published_copy,
                     target.Publish(snapshot.name() + "-repaired-" + TimeForName()));
  }
  return target.SaveState(state);
}

void PrintVerification(const VerifyOptions& options, const v1::SnapshotInfo& snapshot,
                       copying::CopyReport& report, const Console& console) {
  if (options.json) {
    Json answer = report.ToJson();
    answer["snapshot"] = snapshot.name();
    PrintJson(answer, console);
  } else if (options.repairs) {
    console.out << snapshot.name() << ": " << report.Summary(/*was_dry_run=*/false) << "\n";
  } else {
    console.out << fmt::format("{}: compared {} in {}: {}.\n", snapshot.name(),
                               FormatBytes(report.compared_bytes),
                               CountText(report.visited_files, "entry", "entries"),
                               CountText(report.differences, "difference"));
  }
  console.out.flush();
  if (report.problems > 0) report.Say(CountText(report.problems, "path") + " could not be checked");
}

Result<ExitCode> VerifyLocked(const Mirror& mirror, const VerifyOptions& options,
                              MirrorTarget& target, TargetState& state, const Console& console) {
  ASSIGN_OR_RETURN(const auto snapshot, mirror.source.FindSnapshot(state.base));
  if (!snapshot || state.pass != 0) {
    return Fail(target.WithPath({ErrorCode::kNotEmpty,
                                 "its last pass is unfinished, or its snapshot was removed: run "
                                 "'cairn mirror run' first"}));
  }
  ASSIGN_OR_RETURN(const Node source, mirror.source.OpenSnapshot(*snapshot));
  copying::CopyReport report(console, options.json);
  ASSIGN_OR_RETURN(const bool compares_all,
                   options.repairs ? PrepareRepair(options, target, state, report) : false);
  copying::CopyOrder order = SnapshotCopyOrder(options.tuning);
  order.writes = options.repairs;
  order.distrusts = [&](const std::string& path, const copying::Stat& file) {
    return !S_ISDIR(file.st_mode) &&
           (compares_all || NameHash(path) % options.parts == options.part - 1);
  };
  RETURN_IF_ERROR(target.WithPath(
      RunCopy(order, {source, target.root(), &target.state_directory()}, "verifying", report)));
  if (options.repairs && report.problems == 0)
    RETURN_IF_ERROR(PublishRepairs(*snapshot, target, state));
  PrintVerification(options, *snapshot, report, console);
  // A part says nothing about the others.
  if (report.differences > 0 || (options.parts == 1 && report.problems == 0)) {
    v1::MirrorReport outcome;
    outcome.set_differences(report.differences);
    RETURN_IF_ERROR(mirror.source.Report(mirror.name(), outcome));
  }
  return report.differences + report.problems > 0 ? ExitCode::kPartial : ExitCode::kOk;
}

}  // namespace

Result<ExitCode> VerifyTarget(const Mirror& mirror, const VerifyOptions& options,
                              const Console& console) {
  ASSIGN_OR_RETURN(MirrorTarget target, MirrorTarget::Open(options.target));
  ASSIGN_OR_RETURN(TargetState state, LockOwnTarget(mirror, target));
  return VerifyLocked(mirror, options, target, state, console);
}

Result<ExitCode> VerifyIfDue(const Mirror& mirror, const PassOptions& options,
                             const Console& console) {
  ASSIGN_OR_RETURN(MirrorTarget target, MirrorTarget::Open(options.target));
  ASSIGN_OR_RETURN(TargetState state, LockOwnTarget(mirror, target));
  const int64_t now = SystemClock().WallNow().seconds;
  constexpr auto kDay = static_cast<int64_t>(kCalendarDaySeconds);
  if (state.verified_time <= now && state.verified_time > now - kDay) return ExitCode::kOk;
  const VerifyOptions daily{.target = options.target,
                            .tuning = options.tuning,
                            .part = state.verified_parts % kDailyParts + 1,
                            .parts = kDailyParts,
                            .json = options.json};
  ASSIGN_OR_RETURN(const ExitCode code, VerifyLocked(mirror, daily, target, state, console));
  state.verified_time = now;
  ++state.verified_parts;
  RETURN_IF_ERROR(target.SaveState(state));
  return code;
}

}  // namespace cairn::mirroring
