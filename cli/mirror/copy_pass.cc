// A pass that copies a snapshot to a directory. README.md has its steps.
#include <fcntl.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "absl/synchronization/mutex.h"
#include "cli/copy/copy_run.h"
#include "cli/copy/mirror_marks.h"
#include "cli/files/change_text.h"
#include "cli/mirror/apply_changes.h"
#include "cli/mirror/child_command.h"
#include "cli/mirror/incomplete_files.h"
#include "cli/mirror/passes.h"
#include "cli/mirror/staging.h"
#include "cli/mirror/target_changes.h"
#include "common/shown_inode.h"

namespace cairn::mirroring {
namespace {

constexpr size_t kMaxDistrustedInodes = 100'000;
constexpr int64_t kTargetClockMarginNanoseconds = 2'000'000'000;

uint64_t LiveInodeOf(const copying::Stat& in_snapshot) {
  return FromShownInode(in_snapshot.st_ino) % kFirstInodeInSnapshots;
}

// The files that a pass could not copy. Thread-safe.
class Failures {
 public:
  void Add(const copying::Stat* source) {
    const absl::MutexLock lock(&mu_);
    is_unknown_ |= source == nullptr || inodes_.size() == kMaxDistrustedInodes;
    has_directory_ |= source == nullptr || S_ISDIR(source->st_mode);
    if (!is_unknown_) inodes_.insert(LiveInodeOf(*source));
  }
  bool has_directory() const {
    const absl::MutexLock lock(&mu_);
    return has_directory_;
  }
  void MoveTo(TargetState& state) {
    const absl::MutexLock lock(&mu_);
    state.distrusts_all = is_unknown_;
    state.distrusted = is_unknown_ ? std::set<uint64_t>() : std::move(inodes_);
  }

 private:
  mutable absl::Mutex mu_;
  std::set<uint64_t> inodes_ ABSL_GUARDED_BY(mu_);
  bool is_unknown_ ABSL_GUARDED_BY(mu_) = false;
  bool has_directory_ ABSL_GUARDED_BY(mu_) = false;
};

// Copies one snapshot to a locked target.
class Pass {
 public:
  Pass(const Mirror& mirror, const PassOptions& options, MirrorTarget& target, TargetState& state,
       const Console& console)
      : mirror_(mirror),
        options_(options),
        target_(target),
        state_(state),
        console_(console),
        report_(console, options.json) {}

  Result<ExitCode> Resume(const v1::SnapshotInfo& snapshot) {
    report_.Say("finishing the interrupted pass of " + snapshot.name());
    ASSIGN_OR_RETURN(const Node newer, mirror_.source.OpenSnapshot(snapshot));
    is_resumed_ = visits_all_ = true;
    return Run(snapshot, newer);
  }

  Result<ExitCode> Start(bool visits_all) {
    visits_all_ = visits_all || !state_.is_clean() || (options_.rolls_back && !target_.cairn());
    RETURN_IF_ERROR(ReleaseAllButBase());
    ASSIGN_OR_RETURN(const v1::SnapshotInfo snapshot,
                     mirror_.source.TakeFor(mirror_.name(), TimeForName()));
    ASSIGN_OR_RETURN(const Node newer, mirror_.source.OpenSnapshot(snapshot));
    if (const Status allowed = CheckSource(snapshot, newer); !allowed.ok()) {
      (void)ReleaseAllButBase().ok();
      return Fail(allowed);
    }
    ASSIGN_OR_RETURN(const int64_t now, target_.state_directory().Now());
    state_.pass = snapshot.id();
    state_.pass_began_nanoseconds = now - kTargetClockMarginNanoseconds;
    state_.is_detached = false;
    state_.source_was_empty = false;
    RETURN_IF_ERROR(target_.SaveState(state_));
    return Run(snapshot, newer);
  }

 private:
  // A source that has lost its files must not take the copy with it while it is being restored.
  Status CheckSource(const v1::SnapshotInfo& snapshot, const Node& newer) {
    RETURN_IF_ERROR(copying::CheckIsOutsidePass(newer));
    if (options_.tuning.allows_empty) return OkStatus();
    Status has_files = CheckSourceIsNotEmpty(options_.tuning, newer, target_.root());
    if (has_files.code() == ErrorCode::kNotEmpty && !std::exchange(state_.source_was_empty, true))
      RETURN_IF_ERROR(target_.SaveState(state_));
    RETURN_IF_ERROR(has_files);
    ASSIGN_OR_RETURN(const auto copy, copying::StatAt(newer.get(), copying::kCopyStateName));
    if (state_.base == 0 || (!copy && !state_.source_was_empty)) return OkStatus();
    ASSIGN_OR_RETURN(const auto base, mirror_.source.FindSnapshot(state_.base));
    if (base) {
      ASSIGN_OR_RETURN(const Node older, mirror_.source.OpenSnapshot(*base));
      ASSIGN_OR_RETURN(const auto earlier, copying::StatAt(older.get(), copying::kCopyStateName));
      // Each checkpoint changes that time, so this copy was abandoned before the last pass.
      if (!state_.source_was_empty && earlier &&
          copying::Nanoseconds(earlier->st_mtim) == copying::Nanoseconds(copy->st_mtim))
        return OkStatus();
      ASSIGN_OR_RETURN(const Diff diff, mirror_.source.FetchDiff(*base, &snapshot));
      if (CountLostPaths(diff.differences) == 0) return OkStatus();
    }
    return Status::Error(ErrorCode::kNotEmpty,
                         "the source {}, and may still lack files that the target has: {}, or let "
                         "--allow-empty remove them",
                         copy ? "has an unfinished 'cairn copy'" : "was empty",
                         copy ? "finish it, remove .cairn-copy" : "finish restoring it");
  }

  Result<ExitCode> Run(const v1::SnapshotInfo& snapshot, const Node& newer) {
    if (visits_all_ || options_.rolls_back) EmptyIncompleteFiles(target_, report_);
    ASSIGN_OR_RETURN(staging_, target_.OpenStaging());
    ASSIGN_OR_RETURN(left_in_staging_, ListStagedFiles(staging_));
    RETURN_IF_ERROR(Copy(snapshot, newer));
    RETURN_IF_ERROR(CleanUpStaging());
    std::string failure;
    if (report_.problems > 0) {
      failure = CountText(report_.problems, "path") + " could not be copied";
    } else {
      ASSIGN_OR_RETURN(failure, Publish(snapshot, newer));
    }
    state_.base = std::exchange(state_.pass, 0);
    failures_.MoveTo(state_);
    RETURN_IF_ERROR(target_.SaveState(state_));
    // A snapshot that the command takes must have the state of a finished pass.
    if (failure.empty()) {
      ASSIGN_OR_RETURN(failure, RunThenCommand(snapshot));
    }
    v1::MirrorReport outcome;
    failure.empty() ? outcome.set_completed(snapshot.id()) : outcome.set_error(failure);
    RETURN_IF_ERROR(mirror_.source.Report(mirror_.name(), outcome));
    Warn("an older snapshot of the source stays", ReleaseAllButBase());
    if (state_.is_clean()) Warn("cannot prune", target_.Prune(state_));
    return Conclude(snapshot, failure);
  }

  Status Copy(const v1::SnapshotInfo& snapshot, const Node& newer) {
    ASSIGN_OR_RETURN(const auto base, mirror_.source.FindSnapshot(state_.base));
    Diff diff;
    if (base) {
      ASSIGN_OR_RETURN(diff, mirror_.source.FetchDiff(*base, &snapshot));
    }
    const bool has_plan = base && diff.is_complete;
    state_.distrusts_all |= !has_plan && state_.base != 0;
    if (state_.distrusts_all)
      report_.Say("the target's contents are uncertain; comparing all data");
    if (!has_plan) {
      return target_.WithPath(RunCopy(
          MakeOrder(), {newer, target_.root(), &target_.state_directory()}, "copying", report_));
    }
    if (!state_.is_detached) DistrustSharedFiles(diff);
    const ChangePlan plan = PlanChanges(std::exchange(diff.differences, {}), snapshot.id(),
                                        /*keeps_replaced=*/target_.cairn() == nullptr);
    if (!state_.is_detached) {
      RETURN_IF_ERROR(Detach(plan, options_.tuning.jobs, target_, report_));
      // An old file that is left may pass for the new one of that name.
      if (report_.problems > 0) failures_.Add(nullptr);
      state_.distrusts_all |= report_.problems > 0;
      state_.is_detached = true;
      RETURN_IF_ERROR(target_.SaveState(state_));
    }
    ASSIGN_OR_RETURN(const Node older, mirror_.source.OpenSnapshot(*base));
    // This is the only sign that somebody has emptied a target that is not on Cairn.
    visits_all_ |= !copying::HasSameTime(older.status, target_.root().status);
    return Attach(plan, MakeOrder(), older, newer, target_, report_);
  }

  // A history made with `cp -al` shares the target's files, so they must not change in place.
  void DistrustSharedFiles(const Diff& diff) {
    if (target_.cairn() != nullptr) return;
    for (const auto& [inode, file] : FindModifiedFiles(diff.differences)) {
      const Result<Node> copy = copying::OpenBelow(target_.root().get(), file.older_path);
      if (copy && copy->status.st_nlink > 1 &&
          std::cmp_greater(copy->status.st_nlink, file.older_names)) {
        state_.distrusted.insert(inode);
      }
    }
  }

  copying::CopyOrder MakeOrder() {
    copying::CopyOrder order = SnapshotCopyOrder(options_.tuning);
    order.on_problem = [this](const copying::Stat* source) { failures_.Add(source); };
    if (state_.distrusts_all || !state_.distrusted.empty()) {
      order.distrusts = [this](const std::string&, const copying::Stat& source) {
        return state_.distrusts_all || state_.distrusted.contains(LiveInodeOf(source));
      };
      order.changes.distrusts_staged = true;  // It may come from a directory that has failed.
    }
    order.recovers = [this](const copying::Stat& source, const Node& to, const std::string& name) {
      const auto found = left_in_staging_.find(LiveInodeOf(source));
      return found != left_in_staging_.end() &&
             ::renameat(staging_.get(), found->second.c_str(), to.get(), name.c_str()) == 0;
    };
    order.changes.visits_all = visits_all_ || state_.distrusts_all;
    // Only on Cairn would the final comparison notice that somebody else has written to the file.
    if (is_resumed_ && target_.cairn() != nullptr)
      order.changes.patched_since = state_.pass_began_nanoseconds;
    return order;
  }

  // Returns why the pass does not count, or "".
  Result<std::string> Publish(const v1::SnapshotInfo& snapshot, const Node& newer) {
    const Result<uint64_t> copy = target_.Publish(snapshot.name());
    if (!copy && copy.error().code() == ErrorCode::kPermission)
      return "cannot take a snapshot of " + copy.error().message();
    RETURN_IF_ERROR(copy);
    copying::CopyReport check(console_, options_.json);
    const Status compared = CompareNewCopy(newer, *copy, state_, target_, options_.tuning, check);
    if (!compared.ok() || check.differences + check.problems > 0) {
      Warn("the target's snapshot stays", target_.cairn()->RemoveSnapshot(snapshot.name()));
      RETURN_IF_ERROR(compared);
      state_.was_changed = check.differences > 0;
      return std::string(state_.was_changed ? "somebody has changed the target meanwhile"
                                            : "the target could not be checked");
    }
    state_.published = snapshot.id();
    state_.published_copy = *copy;
    state_.published_time = snapshot.time().seconds();
    return std::string();
  }

  Result<std::string> RunThenCommand(const v1::SnapshotInfo& snapshot) const {
    if (options_.then_command.empty()) return std::string();
    ASSIGN_OR_RETURN(const int code, RunChild({{"/bin/sh", "-c", options_.then_command},
                                               {"CAIRN_MIRROR_SNAPSHOT=" + snapshot.name(),
                                                "CAIRN_MIRROR_TARGET=" + target_.path()}}));
    return code == 0 ? "" : fmt::format("the command of --then exited with code {}", code);
  }

  // What belongs in a directory that has failed waits for a later pass.
  Status CleanUpStaging() {
    if (failures_.has_directory()) {
      RETURN_IF_ERROR(target_.WithPath(RemoveStagedLinks(staging_)));
      ASSIGN_OR_RETURN(const auto left, ListStagedFiles(staging_));
      if (!left.empty()) {
        report_.Say(
            fmt::format("{} in {}/{}/{} for a later pass",
                        CountText(left.size(), "renamed entry waits", "renamed entries wait"),
                        target_.path(), copying::kMirrorStateName, kStagingName));
        return OkStatus();
      }
    }
    return target_.ClearStaging();
  }

  Status ReleaseAllButBase() const {
    ASSIGN_OR_RETURN(const v1::MirrorStatus status, mirror_.source.FindMirror(mirror_.name()));
    for (const v1::SnapshotInfo& held : status.snapshots()) {
      if (held.id() != state_.base)
        RETURN_IF_ERROR(mirror_.source.Release(status.name(), held.id()));
    }
    return OkStatus();
  }

  void Warn(const std::string& what, const Status& status) {
    if (!status.ok()) report_.Say(what + ": " + status.message());
  }

  ExitCode Conclude(const v1::SnapshotInfo& snapshot, const std::string& failure) {
    if (options_.json) {
      Json answer = report_.ToJson();
      answer["snapshot"] = snapshot.name();
      answer["complete"] = failure.empty();
      PrintJson(answer, console_);
    } else {
      console_.out << snapshot.name() << ": " << report_.Summary(false) << "\n";
    }
    console_.out.flush();
    if (failure.empty()) return ExitCode::kOk;
    report_.Say(failure + ", so this pass does not count as a backup");
    return ExitCode::kPartial;
  }

  const Mirror& mirror_;
  const PassOptions& options_;
  MirrorTarget& target_;
  TargetState& state_;
  const Console& console_;
  copying::CopyReport report_;
  Failures failures_;
  Node staging_;
  std::map<uint64_t, std::string> left_in_staging_;  // By earlier passes.
  bool is_resumed_ = false;
  bool visits_all_ = false;
};

// What earlier passes have given up may be missing from any file.
Status NoteWhatIsGivenUp(const copying::Preserved& preserved, const MirrorTarget& target,
                         TargetState& state) {
  const std::set<std::string> without = NamesGivenUp(preserved);
  if (without == state.without) return OkStatus();
  state.distrusts_all |= !std::ranges::includes(without, state.without);
  state.without = without;
  return target.SaveState(state);
}

}  // namespace

Result<ExitCode> RunPass(const Mirror& mirror, const PassOptions& options, const Console& console) {
  // No snapshot has the id 0, so this only checks that the caller may run the mirror.
  RETURN_IF_ERROR(mirror.source.Release(mirror.name(), 0));
  ASSIGN_OR_RETURN(MirrorTarget target,
                   OpenOrCreateTarget(mirror, options.target, options.rolls_back));
  copying::CopyReport report(console, options.json);
  ASSIGN_OR_RETURN(TargetState state, Admit(mirror, target, options.rolls_back, report));
  ASSIGN_OR_RETURN(const bool visits_all,
                   CheckTargetIsUnchanged(mirror.source, state, target, options.rolls_back,
                                          options.tuning, report));
  RETURN_IF_ERROR(NoteWhatIsGivenUp(options.tuning.preserved, target, state));
  state.keep = options.keep.value_or(state.keep);
  // The target's own history may be what has filled it. A complete pass reports a failure.
  if (!state.is_clean() && state.published_copy != 0) (void)target.Prune(state).ok();
  ASSIGN_OR_RETURN(const auto unfinished, mirror.source.FindSnapshot(state.pass));
  if (unfinished) {
    Result<ExitCode> resumed = Pass(mirror, options, target, state, console).Resume(*unfinished);
    if (resumed ? state.was_changed : !copying::IsLackOfSpace(resumed.error())) return resumed;
    if (!resumed) report.Say(resumed.error().message() + "; trying a new snapshot instead");
  }
  if (state.pass != 0) {  // The target stays between two snapshots.
    state.pass = state.base = 0;
    state.distrusts_all = true;
  }
  return Pass(mirror, options, target, state, console).Start(visits_all && !unfinished);
}

Result<ExitCode> PreviewPass(const Mirror& mirror, const PassOptions& options,
                             const Console& console) {
  const Result<MirrorTarget> target = MirrorTarget::Open(options.target);
  if (target || target.error().code() != ErrorCode::kNotFound) {
    RETURN_IF_ERROR(target);
    RETURN_IF_ERROR(CheckAdmission(mirror, *target, options.rolls_back));
  }
  copying::CopyOrder order = SnapshotCopyOrder(options.tuning);
  order.writes = false;
  order.source_is_live = true;
  order.enters_mounts = false;
  copying::CopyReport report(console, options.json);
  const Node missing;
  RETURN_IF_ERROR(RunCopy(order, {mirror.source.node(), target ? target->root() : missing},
                          "comparing", report));
  options.json ? PrintJson(report.ToJson(), console)
               : void(console.out << report.Summary(/*was_dry_run=*/true) << "\n");
  return report.problems > 0 ? ExitCode::kPartial : ExitCode::kOk;
}

}  // namespace cairn::mirroring
