#include "cli/mirror/apply_changes.h"

#include <fcntl.h>

#include <cerrno>
#include <cstdio>
#include <set>
#include <span>
#include <utility>

#include "cli/copy/copy_run.h"
#include "cli/copy/work_stack.h"
#include "cli/files/change_text.h"
#include "cli/mirror/incomplete_files.h"
#include "cli/mirror/staging.h"
#include "common/hash.h"

namespace cairn::mirroring {
namespace {

using copying::Check;
using Step = ChangePlan::Step;

// A missing path means that the step is done.
Status RunStep(const Step& step, bool links, const Node& root, const Node& staging,
               copying::CopyReport& report) {
  const size_t name_begin = step.path.rfind('/') + 1;
  const std::string name = step.path.substr(name_begin);
  const std::string_view above = std::string_view(step.path).substr(0, name_begin);
  ASSIGN_OR_RETURN(const Node parent, copying::OpenBelow(root.get(), above));
  ASSIGN_OR_RETURN(const Node node, copying::OpenAt(parent.get(), name, O_PATH));
  const char* staged = step.staged_name.c_str();
  if (links) {
    const int linked = ::linkat(parent.get(), name.c_str(), staging.get(), staged, 0);
    if (linked == 0 || (errno != EEXIST && errno != EXDEV)) return Check(linked, "cannot link");
    if (errno == EXDEV) report.needs_whole_walk = true;
    return OkStatus();
  }
  copying::GrantOwner(parent, S_IRWXU);
  if (step.staged_name.empty()) {
    ++report.removed_files;
    return copying::RemoveTree(parent, name);
  }
  if (S_ISDIR(node.status.st_mode)) copying::GrantOwner(node, S_IRWXU);
  const int renamed = ::renameat(parent.get(), name.c_str(), staging.get(), staged);
  if (renamed == 0 || errno != EXDEV) return Check(renamed, "cannot rename");
  report.needs_whole_walk = true;
  return copying::RemoveTree(parent, name);
}

void RunSteps(std::span<const Step> steps, bool links, int jobs, const Node& root,
              const Node& staging, copying::CopyReport& report) {
  std::atomic<size_t> next = 0;
  const auto work = [&] {
    for (size_t i = next++; i < steps.size(); i = next++) {
      const Status done = RunStep(steps[i], links, root, staging, report);
      if (!done.ok() && done.code() != ErrorCode::kNotFound) report.AddProblem(steps[i].path, done);
    }
  };
  copying::WorkStack tasks;
  const int threads = static_cast<int>(std::min(steps.size(), static_cast<size_t>(jobs)));
  for (int i = 0; i < threads; ++i) tasks.Push(work);
  tasks.Run(threads);
}

// The reversed diff names only one link of each of these files.
std::set<uint64_t> FindChangedLinkedFiles(const std::vector<v1::Difference>& differences,
                                          const Node& snapshot) {
  std::set<uint64_t> inodes;
  for (const v1::Difference& each : differences) {
    if (each.kind() != v1::CHANGE_MODIFIED && each.kind() != v1::CHANGE_CHANGED) continue;
    if (S_ISDIR(each.mode())) continue;
    const Result<Node> file = copying::OpenBelow(snapshot.get(), each.path());
    if (file && file->status.st_nlink > 1) inodes.insert(file->status.st_ino);
  }
  return inodes;
}

}  // namespace

copying::CopyOrder SnapshotCopyOrder(const copying::CopyTuning& tuning) {
  copying::CopyOrder order;
  order.tuning = tuning;
  order.deletes = true;
  order.source_is_live = false;
  return order;
}

Status Detach(const ChangePlan& plan, int jobs, MirrorTarget& target, copying::CopyReport& report) {
  if (plan.kept.empty() && plan.detached.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const Node staging, target.OpenStaging());
  RunSteps(plan.kept, /*links=*/true, jobs, target.root(), staging, report);
  if (!plan.kept.empty()) RETURN_IF_ERROR(target.WithPath(copying::SyncTree(target.root())));
  for (std::span<const Step> rest = plan.detached; !rest.empty();) {
    const size_t depth = DepthOf(rest.front().path);
    size_t count = 1;
    while (count < rest.size() && DepthOf(rest[count].path) == depth) ++count;
    RunSteps(rest.first(count), /*links=*/false, jobs, target.root(), staging, report);
    rest = rest.subspan(count);
  }
  return target.WithPath(copying::SyncTree(target.root()));
}

Status Attach(const ChangePlan& plan, copying::CopyOrder order, const Node& older,
              const Node& newer, MirrorTarget& target, copying::CopyReport& report) {
  ASSIGN_OR_RETURN(const Node staging, target.OpenStaging());
  PlaceStagedFiles(plan.root, target.root(), staging, order.tuning.jobs, report);
  order.changes.visits_all |= report.needs_whole_walk;
  order.changes.root = &plan.root;
  order.changes.older_snapshot = &older;
  order.changes.staging = &staging;
  return target.WithPath(
      RunCopy(order, {newer, target.root(), &target.state_directory()}, "copying", report));
}

Result<v1::SnapshotInfo> KeepPresentState(const MirrorTarget& target, const std::string& occasion,
                                          copying::CopyReport& report) {
  ASSIGN_OR_RETURN(v1::SnapshotInfo kept,
                   target.cairn()->CreateSnapshot("before-" + occasion + "-" + TimeForName()));
  report.Say("the previous contents are kept in " +
             QuotedPath(target.path() + "/.snapshots/" + kept.name()));
  return kept;
}

Status RollBack(const v1::SnapshotInfo& earlier, const v1::SnapshotInfo& present,
                const copying::CopyTuning& tuning, MirrorTarget& target,
                copying::CopyReport& report, bool clones) {
  const CairnDirectory& directory = *target.cairn();
  ASSIGN_OR_RETURN(const Node wanted, directory.OpenSnapshot(earlier));
  ASSIGN_OR_RETURN(const Node current, directory.OpenSnapshot(present));
  ASSIGN_OR_RETURN(Diff diff, directory.FetchDiff(earlier, &present));
  diff.differences = Reversed(std::move(diff.differences));
  const std::set<uint64_t> linked = FindChangedLinkedFiles(diff.differences, wanted);
  const ChangePlan plan = PlanChanges(diff.differences, RandomBits());
  copying::CopyOrder order = SnapshotCopyOrder(tuning);
  order.clones = clones;
  order.changes.visits_all = !linked.empty() || !diff.is_complete;
  order.distrusts = [&](const std::string&, const copying::Stat& source) {
    return !diff.is_complete || linked.contains(source.st_ino);
  };
  EmptyIncompleteFiles(target, report);
  RETURN_IF_ERROR(Detach(plan, tuning.jobs, target, report));
  RETURN_IF_ERROR(Attach(plan, order, current, wanted, target, report));
  if (report.problems == 0) return target.ClearStaging();
  return target.WithPath(Status::Error(ErrorCode::kIoError, "{} could not be rolled back",
                                       CountText(report.problems, "path")));
}

}  // namespace cairn::mirroring
