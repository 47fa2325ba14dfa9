// Failover: makes a target usable without its source.
#include <fcntl.h>

#include <algorithm>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <thread>
#include <utility>

#include "cli/copy/walk.h"
#include "cli/files/change_text.h"
#include "cli/mirror/apply_changes.h"
#include "cli/mirror/passes.h"
#include "cli/mirror/target_changes.h"
#include "cli/output/quantities.h"
#include "common/units.h"

namespace cairn::mirroring {
namespace {

constexpr int kAttemptsWhenFull = 7;
constexpr std::chrono::seconds kTimeToFreeSpace(10);

Status NoTarget(const MirrorTarget& target) {
  return target.WithPath({ErrorCode::kNotFound, "it is not the target of a mirror"});
}

Result<TargetState> LockToPromote(MirrorTarget& target) {
  const Result<std::optional<TargetState>> unlocked = LoadTargetState(target.root());
  if (!unlocked) return Fail(target.WithPath(unlocked.error()));
  if (!*unlocked) return Fail(NoTarget(target));
  if (const Status locked = target.Lock(); !locked.ok()) {
    if (locked.code() != ErrorCode::kInUse) return Fail(locked);
    return Fail(ErrorCode::kInUse, "{}: stop 'cairn mirror run' first", locked.message());
  }
  ASSIGN_OR_RETURN(const std::optional<TargetState> state, target.LoadState());
  if (!state) return Fail(NoTarget(target));
  return *state;
}

// The target is the old site, and still lacks the work that was done after the failover.
bool IsOnWayBack(const TargetState& state) {
  return state.published_time == 0 && state.published_copy != 0;
}

Status RefuseInconsistent(const TargetState& state, const MirrorTarget& target) {
  if (IsOnWayBack(state)) {
    return target.WithPath({ErrorCode::kNotEmpty,
                            "no pass to it has completed (--force returns it to the last snapshot "
                            "that both sites had before the failover)"});
  }
  const char* cause = "its last pass is incomplete, and cannot be undone";
  if (target.cairn() != nullptr) cause = "the snapshot of its last complete pass was removed";
  if (state.was_changed) cause = "it was restored or changed, and its age is unknown";
  if (state.published_time == 0 && !state.was_changed) cause = "no pass to it has completed";
  return target.WithPath(
      Status::Error(ErrorCode::kNotEmpty, "{} (--force promotes its files as they are)", cause));
}

Status RemoveKeptSnapshots(const v1::SnapshotInfo& published, const CairnDirectory& directory) {
  ASSIGN_OR_RETURN(const auto snapshots, directory.ListSnapshots());
  for (const v1::SnapshotInfo& each : snapshots) {
    if (each.name().starts_with("before-promote-") &&
        each.time().seconds() >= published.time().seconds()) {
      RETURN_IF_ERROR(directory.RemoveSnapshot(each.name()));
    }
  }
  return OkStatus();
}

// If the unfinished pass has filled the cluster, the snapshots of its files may have to go too.
// Each further attempt removes more of those files, and their space is freed in the background.
Status UndoPass(const v1::SnapshotInfo& published, TargetState state, const PromoteOptions& options,
                MirrorTarget& target, const Console& console) {
  for (int attempt = 1;; ++attempt) {
    copying::CopyReport report(console, options.json);
    ASSIGN_OR_RETURN(const v1::SnapshotInfo present, KeepPresentState(target, "promote", report));
    // If this is interrupted, no pass may continue from what it had done.
    if (!state.is_clean() && !std::exchange(state.was_changed, true))
      RETURN_IF_ERROR(target.SaveState(state));
    Status undone =
        RollBack(published, present, options.tuning, target, report, /*clones=*/attempt > 1);
    if (undone.ok()) return undone;
    // Neither clones nor fewer snapshots help with a quota.
    if (report.exceeds_quota || undone.code() == ErrorCode::kQuotaExceeded) {
      return Status::Error(undone.code(), "{}: raise or remove the target's quota, and try again",
                           undone.message());
    }
    if (!report.lacks_space && undone.code() != ErrorCode::kNoSpace) return undone;
    if (attempt == 1) {
      report.Say("trying again with clones, which need less space");
      continue;
    }
    if (!options.force || attempt == kAttemptsWhenFull) {
      return Status::Error(undone.code(),
                           "{}: free some space, and try again. Or run 'cairn snapshot restore {} "
                           "{} --replace', which needs none, and then promote with --force{}",
                           undone.message(), QuotedPath(target.path()), published.name(),
                           options.force
                               ? ""
                               : " (--force alone removes the before-promote-* snapshots, "
                                 "with all that was written since the last complete pass)");
    }
    report.Say("removing the before-promote-* snapshots to free their space, and trying again");
    RETURN_IF_ERROR(RemoveKeptSnapshots(published, *target.cairn()));
    std::this_thread::sleep_for(kTimeToFreeSpace);
  }
}

// Returns whether the target equals the published snapshot afterwards.
Result<bool> ReturnToPublished(const PromoteOptions& options, TargetState& state,
                               MirrorTarget& target, const Console& console) {
  if (target.cairn() == nullptr) return state.is_clean();
  if (IsOnWayBack(state) && !options.force) return false;
  ASSIGN_OR_RETURN(const auto published, target.cairn()->FindSnapshot(state.published_copy));
  if (!published) return false;
  copying::CopyReport report(console, options.json);
  ASSIGN_OR_RETURN(const size_t changes, ListChangesOfOthers(state, target, report));
  if (changes > 0) {
    report.Say("undoing " + CountText(changes, "change") +
               " that somebody has made since the last pass: recover that work from the snapshot");
  }
  RETURN_IF_ERROR(UndoPass(*published, state, options, target, console));
  if (!state.is_clean()) console.err << "cairn: a later pass was incomplete, and is undone\n";
  if (IsOnWayBack(state)) state.published_time = published->time().seconds();
  return true;
}

// An interrupted pass keeps what it is renaming out of sight.
Status RevealStagedFiles(MirrorTarget& target, const Console& console) {
  const Node& state_directory = target.state_directory().node();
  ASSIGN_OR_RETURN(const Node staging, target.OpenStaging());
  ASSIGN_OR_RETURN(const std::vector<std::string> names, copying::ListNames(staging));
  if (names.empty()) return OkStatus();
  const std::string name = "renamed-" + TimeForName();
  copying::GrantOwner(target.root(), S_IRWXU);
  RETURN_IF_ERROR(target.WithPath(copying::Check(
      ::renameat(state_directory.get(), kStagingName, target.root().get(), name.c_str()),
      "cannot rename")));
  console.err << fmt::format("cairn: the last pass was renaming {}: see {}\n",
                             CountText(names.size(), "file or directory", "files or directories"),
                             QuotedPath(target.path() + "/" + name));
  return OkStatus();
}

// A whole copy gets its times after its last write, so the two differ.
void ListUnfinishedFiles(const Node& directory, const std::string& path, const Console& console) {
  for (const std::string& name :
       copying::ListNames(directory).value_or(std::vector<std::string>())) {
    const Result<Node> entry = copying::OpenAt(directory.get(), name, O_PATH);
    if (!entry || name == copying::kMirrorStateName) continue;
    const copying::Stat& status = entry->status;
    const std::string below = fmt::format("{}/{}", path, name);
    if (S_ISDIR(status.st_mode)) {
      ListUnfinishedFiles(*entry, below, console);
    } else if (copying::IsTemporaryName(name)) {
      (void)::unlinkat(directory.get(), name.c_str(), 0);
    } else if (copying::Nanoseconds(status.st_mtim) == copying::Nanoseconds(status.st_ctim)) {
      console.err << "cairn: " << QuotedPath(below) << " may be partly written\n";
    }
  }
}

void PrintPromotion(const PromoteOptions& options, const TargetState& state,
                    const Console& console) {
  const auto age =
      static_cast<uint64_t>(std::max<int64_t>(state.promoted_time - state.published_time, 0));
  if (options.json) {
    Json answer = {{"promoted_time", state.promoted_time}, {"consistent", state.is_clean()}};
    if (state.is_clean())
      answer.update({{"data_time", state.published_time}, {"age_seconds", age}});
    return PrintJson(answer, console);
  }
  console.out << QuotedPath(options.target) << " is promoted, and accepts no more passes.\n";
  if (!state.is_clean()) {
    console.out << "Its files may be from different times.\n";
    return;
  }
  console.out << fmt::format("Its data is from {}, {} before the promotion.\n",
                             LocalTime(state.published_time), DurationInWords(age));
}

// Of two promoted sites, passes go only from the one that was promoted last.
Result<ExitCode> PromoteAgain(const PromoteOptions& options, TargetState state,
                              const MirrorTarget& target, const Console& console) {
  const int64_t first_time = std::exchange(state.promoted_time, SystemClock().WallNow().seconds);
  RETURN_IF_ERROR(target.SaveState(state));
  if (options.json) {
    PrintPromotion(options, state, console);
  } else {
    console.out << fmt::format(
        "{} is promoted, and accepts no more passes.\nIt was promoted before, at {}, so its files "
        "are left as they are.\n",
        QuotedPath(options.target), LocalTime(first_time));
  }
  return ExitCode::kOk;
}

}  // namespace

Result<ExitCode> PromoteTarget(const PromoteOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(MirrorTarget target, MirrorTarget::Open(options.target));
  ASSIGN_OR_RETURN(TargetState state, LockToPromote(target));
  if (state.promoted_time != 0) return PromoteAgain(options, state, target, console);
  ASSIGN_OR_RETURN(const bool is_consistent, ReturnToPublished(options, state, target, console));
  if (!is_consistent && !options.force) return Fail(RefuseInconsistent(state, target));
  if (!is_consistent) RETURN_IF_ERROR(RevealStagedFiles(target, console));
  if (!is_consistent && !state.was_changed)
    ListUnfinishedFiles(target.root(), target.path(), console);
  RETURN_IF_ERROR(target.ClearStaging());
  RETURN_IF_ERROR(copying::RemoveTree(target.state_directory().node(), copying::kProgressName));
  state.base = is_consistent ? state.published : 0;
  state.pass = 0;
  state.was_changed = false;
  state.promoted_time = SystemClock().WallNow().seconds;
  RETURN_IF_ERROR(target.SaveState(state));
  PrintPromotion(options, state, console);
  return ExitCode::kOk;
}

}  // namespace cairn::mirroring
