#include "cli/mirror/target_changes.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cli/copy/copy_run.h"
#include "cli/copy/work_stack.h"
#include "cli/files/change_text.h"
#include "cli/mirror/apply_changes.h"
#include "cli/mirror/foreign_files.h"

namespace cairn::mirroring {
namespace {

constexpr size_t kMaxListedChanges = 20;
// How much later than the copier's last sign of life its own changes can be: the difference between
// clocks, and after an interruption also the time that a write may have waited.
constexpr int64_t kSecondsAfterEnd = 2;
constexpr int64_t kSecondsAfterInterruption = 120;

struct TargetChanges {
  std::optional<v1::SnapshotInfo> published;
  bool is_complete = false;  // Otherwise there may be more.
  bool has_touched_directory = false;
  std::vector<v1::Difference> differences;
  std::vector<v1::Difference> recent;  // An incomplete pass may have made these.
};

Status SetAsideRecentChanges(const TargetState& state, const MirrorTarget& target,
                             TargetChanges& changes) {
  ASSIGN_OR_RETURN(int64_t end, target.LastActivitySeconds());
  end += state.pass == 0 ? kSecondsAfterEnd : kSecondsAfterInterruption;
  for (v1::Difference& each : std::exchange(changes.differences, {})) {
    if (each.kind() == v1::CHANGE_REMOVED) continue;  // The next pass copies it again.
    const Result<Node> file = copying::OpenBelow(target.root().get(), each.path());
    const bool is_recent = file && file->status.st_ctim.tv_sec <= end;
    (is_recent ? changes.recent : changes.differences).push_back(std::move(each));
  }
  return OkStatus();
}

// A file that was made and removed again leaves only a new time on its directory.
bool HasOnlyNewTime(const v1::Difference& directory, const Node& published, const Node& root) {
  const Result<Node> before = copying::OpenBelow(published.get(), directory.other_path());
  const Result<Node> now = copying::OpenBelow(root.get(), directory.path());
  if (!before || !now) return true;
  copying::Stat same_time = now->status;
  same_time.st_mtim = before->status.st_mtim;
  return copying::HasSameStatus(before->status, same_time, {}) &&
         copying::HasSameXattrs(*before, *now, {}).value_or(true);
}

Result<TargetChanges> FindTargetChanges(const TargetState& state, const MirrorTarget& target) {
  TargetChanges changes;
  ASSIGN_OR_RETURN(changes.published, target.cairn()->FindSnapshot(state.published_copy));
  if (!changes.published) return changes;
  ASSIGN_OR_RETURN(Diff diff, target.cairn()->FetchDiff(*changes.published, nullptr));
  changes.is_complete = diff.is_complete;
  ASSIGN_OR_RETURN(const Node published, target.cairn()->OpenSnapshot(*changes.published));
  for (v1::Difference& each : diff.differences) {
    if (each.path() == "." || IsStatePath(each.path())) continue;
    if (each.kind() == v1::CHANGE_CHANGED && S_ISDIR(each.mode()) &&
        (!state.is_clean() || HasOnlyNewTime(each, published, target.root()))) {
      changes.has_touched_directory = true;
    } else {
      changes.differences.push_back(std::move(each));
    }
  }
  if (!state.is_clean() && !state.was_changed)
    RETURN_IF_ERROR(SetAsideRecentChanges(state, target, changes));
  return changes;
}

// Returns their number.
size_t ListChanges(const TargetState& state, const TargetChanges& changes,
                   copying::CopyReport& report) {
  const size_t count = state.was_changed ? 0 : changes.differences.size();
  for (size_t i = 0; i < std::min(count, kMaxListedChanges); ++i) {
    const v1::Difference& each = changes.differences[i];
    report.Say(
        fmt::format("{} in the target: {}", ChangeKindName(each.kind()), QuotedPath(each.path())));
  }
  return count;
}

Status RefuseChanged(const TargetState& state, const TargetChanges& changes,
                     const MirrorTarget& target, copying::CopyReport& report) {
  const size_t count = ListChanges(state, changes, report);
  const std::string what =
      count > 0 ? "has " + CountText(count, "change") + " since the last pass"
                : "was changed during a pass, partly promoted, or restored from a snapshot";
  return target.WithPath(
      Status::Error(ErrorCode::kNotEmpty,
                    "it {} (--rollback keeps that state as a snapshot, and continues)", what));
}

// The pass goes on, because these may also be its own files, damaged by a crash.
Status KeepForeignFiles(const CairnDirectory& source, const TargetState& state,
                        const TargetChanges& changes, const MirrorTarget& target, int jobs,
                        copying::CopyReport& report) {
  if (state.is_clean() || (state.pass == 0 && state.base == 0)) return OkStatus();
  std::optional<RecentChanges> recent;
  if (changes.is_complete) recent.emplace(RecentChanges{*changes.published, changes.recent});
  ASSIGN_OR_RETURN(const std::vector<std::string> paths,
                   FindForeignFiles(source, state, target, recent, jobs));
  for (size_t i = 0; i < std::min(paths.size(), kMaxListedChanges); ++i)
    report.Say("somebody else may have written " + QuotedPath(paths[i]) + " in the target");
  return paths.empty() ? OkStatus() : internal::StatusOf(KeepPresentState(target, "pass", report));
}

struct Versions {
  const Node& source;
  const Node& older_copy;
  const Node& newer_copy;
};

// A patch ends by setting the time, which hides another program's write to the same file.
Result<bool> HasOnlyWritesOfPass(const v1::Difference& modified, const Versions& roots) {
  const Result<Node> source = OpenFileBelow(roots.source, modified.path());
  // The comparison of attributes reports these.
  if (!source || copying::SizeOf(source->status) != modified.size()) return true;
  ASSIGN_OR_RETURN(const Node older, OpenFileBelow(roots.older_copy, modified.other_path()));
  ASSIGN_OR_RETURN(const Node newer, OpenFileBelow(roots.newer_copy, modified.path()));
  return HasOnlyWritesFrom(*source, &older, newer);
}

void CompareWrittenBlocks(const Diff& diff, const Versions& roots, int jobs,
                          copying::CopyReport& report) {
  copying::WorkStack tasks;
  for (const v1::Difference& each : diff.differences) {
    if (each.kind() != v1::CHANGE_MODIFIED || IsStatePath(each.path())) continue;
    tasks.Push([&each, &roots, &report] {
      const Result<bool> is_same = HasOnlyWritesOfPass(each, roots);
      if (!is_same) return report.AddProblem(each.path(), is_same.error());
      if (!*is_same) report.AddDifference(each.path(), copying::CopyReport::Difference::kContents);
    });
  }
  tasks.Run(jobs);
}

}  // namespace

Result<bool> CheckTargetIsUnchanged(const CairnDirectory& source, TargetState& state,
                                    MirrorTarget& target, bool rolls_back,
                                    const copying::CopyTuning& tuning,
                                    copying::CopyReport& report) {
  if (target.cairn() == nullptr) return false;
  ASSIGN_OR_RETURN(const TargetChanges changes, FindTargetChanges(state, target));
  const bool is_changed = state.was_changed || !changes.differences.empty();
  const bool is_unknown = state.is_clean() && !changes.is_complete;
  if (!is_changed && !is_unknown) {
    RETURN_IF_ERROR(KeepForeignFiles(source, state, changes, target, tuning.jobs, report));
    return changes.has_touched_directory;
  }
  if (is_changed && !rolls_back) return Fail(RefuseChanged(state, changes, target, report));
  ASSIGN_OR_RETURN(const v1::SnapshotInfo present, KeepPresentState(target, "rollback", report));
  if (state.is_clean() && !is_unknown) {
    RETURN_IF_ERROR(RollBack(*changes.published, present, tuning, target, report));
    return false;
  }
  state.was_changed = false;
  state.distrusts_all = true;
  state.base = state.pass = 0;
  return true;
}

Result<bool> IsChangedByOthers(const TargetState& state, const MirrorTarget& target) {
  if (target.cairn() == nullptr) return false;
  ASSIGN_OR_RETURN(const TargetChanges changes, FindTargetChanges(state, target));
  return state.was_changed || !changes.differences.empty();
}

Result<size_t> ListChangesOfOthers(const TargetState& state, const MirrorTarget& target,
                                   copying::CopyReport& report) {
  ASSIGN_OR_RETURN(const TargetChanges changes, FindTargetChanges(state, target));
  return ListChanges(state, changes, report);
}

Status CompareNewCopy(const Node& source, uint64_t copy_id, const TargetState& state,
                      const MirrorTarget& target, const copying::CopyTuning& tuning,
                      copying::CopyReport& report) {
  if (target.cairn() == nullptr) return OkStatus();
  const CairnDirectory& directory = *target.cairn();
  ASSIGN_OR_RETURN(const auto copy, directory.FindSnapshot(copy_id));
  if (!copy) return target.WithPath({ErrorCode::kNotFound, "its new snapshot was removed"});
  ASSIGN_OR_RETURN(const Node root, directory.OpenSnapshot(*copy));
  ASSIGN_OR_RETURN(const auto published, directory.FindSnapshot(state.published_copy));
  copying::CopyOrder order = SnapshotCopyOrder(tuning);
  order.writes = false;
  copying::Change changed;
  if (published) {
    ASSIGN_OR_RETURN(const Diff diff, directory.FetchDiff(*published, &*copy));
    changed = TouchedPaths(diff.differences);
    if (diff.is_complete) order.changes.root = &changed;
    ASSIGN_OR_RETURN(const Node older, directory.OpenSnapshot(*published));
    CompareWrittenBlocks(diff, {source, older, root}, tuning.jobs, report);
  }
  return target.WithPath(RunCopy(order, {source, root}, "checking", report));
}

}  // namespace cairn::mirroring
