#include "metaserver/machine/jobs/tree_job_steps.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "common/printable.h"
#include "metaserver/machine/jobs/directory_settings.h"
#include "metaserver/machine/jobs/hidden_tree.h"
#include "metaserver/machine/jobs/job_target.h"
#include "metaserver/machine/jobs/lost_data_check.h"
#include "metaserver/machine/jobs/restore_in_place.h"
#include "metaserver/machine/jobs/surviving_links.h"
#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "metaserver/machine/rows/tree_job_rows.h"
#include "metaserver/machine/usage/readiness.h"
#include "namespace/snapshot_ids.h"
#include "permissions/access.h"

namespace cairn {
namespace {

using TreeJob = v1::TreeJobRecord;

constexpr uint32_t kMostInodesOfJobStep = 4096;
constexpr size_t kMostJobTextBytes = 1024;

size_t SizeOfJobStep(const v1::Command& command) {
  return std::clamp(command.tree_job().most_inodes(), 1u, kMostInodesOfJobStep);
}

uint64_t InodesIn(const v1::Sums& sums) {
  return sums.files() + sums.directories();
}

void AddToTreeJobCount(int change, MetadataTransaction& txn) {
  v1::Books& books = *txn.mutable_state().mutable_books();
  books.set_tree_job_count(books.tree_job_count() + static_cast<uint64_t>(change));
}

Status CheckFewJobs(const std::vector<TreeJob>& jobs, const v1::Caller& caller) {
  size_t all = 0;
  size_t own = 0;
  for (const TreeJob& job : jobs) {
    if (job.state() == TreeJob::ENDED) continue;
    ++all;
    if (job.order().caller().uid() == caller.uid()) ++own;
  }
  if (own >= kMostTreeJobsOfUser) {
    return Status::Error(ErrorCode::kWouldBlock,
                         "user {} has reached the limit of {} jobs: see 'cairn job ls'",
                         caller.uid(), own);
  }
  if (all < kMostTreeJobs || IsRoot(caller)) return OkStatus();
  return Status::Error(ErrorCode::kWouldBlock,
                       "the cluster has reached the limit of {} jobs: see 'cairn job ls'", all);
}

// It passes over the ids whose places are taken. Most places are free.
uint64_t TakeTreeJobId(const std::vector<TreeJob>& jobs, MetadataTransaction& txn) {
  static_assert(kMostTreeJobs + kMostTreeJobsOfUser < kTreeJobPlaces);
  uint64_t id = txn.state().books().last_tree_job() + 1;
  const auto has_place = [&id](const TreeJob& job) {
    return job.state() != TreeJob::ENDED && job.id() % kTreeJobPlaces == id % kTreeJobPlaces;
  };
  while (std::ranges::any_of(jobs, has_place)) ++id;
  txn.mutable_state().mutable_books()->set_last_tree_job(id);
  return id;
}

// A snapshot knows only the sums of its top. Below that, those of the live directory are a guess.
Status MeasureJobSource(const ReadView& view, TreeJob& job) {
  v1::TreeJobOrder& order = *job.mutable_order();
  job.set_total_inodes(order.has_expected() ? InodesIn(order.expected()) : order.guessed_inodes());
  if (!order.has_inode() || order.without_entries()) return OkStatus();
  const InodeId source(order.inode());
  const InodeId live = LiveInodeOf(source);
  if (IsInSnapshot(source)) {
    ASSIGN_OR_RETURN(const auto snapshots, FindSnapshots(view, live));
    const auto whole = std::ranges::find(snapshots, source, RootOf);
    if (whole != snapshots.end()) *order.mutable_expected() = whole->sums();
  }
  const Result<v1::InodeRecord> directory = LoadDirectory(view, live);
  if (directory && !order.has_expected()) {
    const InodeId parent(live == kRootInode ? 0 : directory->parent());
    ASSIGN_OR_RETURN(const auto sums, LoadRow<v1::Sums>(view, schema::TreeSumsKey(parent, live)));
    if (sums) job.set_total_inodes(InodesIn(*sums));
    if (sums && source == live) *order.mutable_expected() = *sums;
  }
  if (order.has_expected()) job.set_total_inodes(InodesIn(order.expected()));
  return OkStatus();
}

bool HasLiveSource(const TreeJob& job) {
  return job.order().has_inode() && !IsInSnapshot(InodeId(job.order().inode()));
}

Status CopyAtOnce(const v1::Command& command, TreeSource& source, const SourceEntry& top,
                  const InodeCopier& copier, TreeJob& job, MetadataTransaction& txn) {
  const v1::FileMap& file = top.inode.file();
  if (HasLiveSource(job) && !file.runs().empty() &&
      !IsCold(file, command.tree_job().synced_era())) {
    return {ErrorCode::kBusy, "the source is being written"};
  }
  const bool relinks = MayRelink(top, job.order(), txn);
  ASSIGN_OR_RETURN(v1::InodeRecord copy,
                   relinks ? LoadInode(txn, top.survivor) : copier.Copy(top, txn));
  if (relinks) copy.mutable_attributes()->set_links(copy.attributes().links() + 1);
  RETURN_IF_ERROR(job.order().is_in_place() ? ReplaceWithFile(command, copy, job, txn)
                                            : PlaceResult(copy, command.time(), job, txn));
  source.NoteCopy(top, InodeId(copy.attributes().inode()), txn);
  if (LostDataCheck(txn).HasLostData(top.inode)) job.set_lost_files(1);
  job.set_state(TreeJob::ENDED);
  job.set_is_instant(true);
  job.set_done_inodes(1);
  job.set_total_inodes(1);
  *job.mutable_ended() = command.time();
  return internal::StatusOf(source.AfterAppearing(*job.mutable_source_cursor(), txn));
}

Status StartTreeJob(const v1::Command& command, TreeJob& job, MetadataTransaction& txn) {
  RETURN_IF_ERROR(CheckHasSums(txn.state()));
  v1::TreeJobOrder& order = *job.mutable_order();
  order = command.tree_job().order();
  ASSIGN_OR_RETURN(std::vector<TreeJob> jobs, FindTreeJobs(txn));
  for (TreeJob& earlier : jobs) {
    if (order.nonce() == 0 || earlier.order().nonce() != order.nonce()) continue;
    if (earlier.order().caller().uid() != order.caller().uid()) continue;
    job = std::move(earlier);
    return OkStatus();
  }
  RETURN_IF_ERROR(CheckNoOverlap(txn, order, jobs));
  if (IsRoot(order.caller())) order.set_keeps_owners(true);
  order.set_shown_source(order.shown_source().substr(0, kMostJobTextBytes));
  order.set_shown_target(order.shown_target().substr(0, kMostJobTextBytes));
  job.set_id(TakeTreeJobId(jobs, txn));
  job.set_source(order.inode());
  *job.mutable_started() = command.time();
  ASSIGN_OR_RETURN(const v1::InodeRecord directory, CheckJobTarget(order, txn));
  ASSIGN_OR_RETURN(const std::unique_ptr<TreeSource> source, OpenTreeSource(job, txn));
  ASSIGN_OR_RETURN(const SourceEntry top, source->Top());
  const InodeCopier copier(order, directory, command.time());
  RETURN_IF_ERROR(copier.CheckRights(top.inode));
  if (!IsDirectory(top.inode)) return CopyAtOnce(command, *source, top, copier, job, txn);
  RETURN_IF_ERROR(CheckFewJobs(jobs, order.caller()));
  RETURN_IF_ERROR(MeasureJobSource(txn, job));
  if (!order.is_in_place()) RETURN_IF_ERROR(CheckRoomForJob(order, command.time(), txn));
  AddToTreeJobCount(1, txn);
  if (HasLiveSource(job)) return OkStatus();
  job.set_state(TreeJob::BUILDING);
  *job.mutable_began_building() = command.time();
  return BeginHiddenTree(top, copier, command.time(), job, txn);
}

Status BuildTreeJob(const v1::Command& command, TreeJob& job, MetadataTransaction& txn) {
  if (job.state() == TreeJob::WAITING) {
    ASSIGN_OR_RETURN(const auto snapshot, FindSnapshotOfJob(txn, job));
    if (!snapshot || snapshot->state() != v1::SnapshotRow::READY) {
      return {ErrorCode::kBusy, "the snapshot of the source is not ready"};
    }
    job.set_source(RootOf(*snapshot).value);
    job.set_total_inodes(InodesIn(snapshot->sums()));
    job.set_state(TreeJob::BUILDING);
    *job.mutable_began_building() = command.time();
  }
  const Result<v1::InodeRecord> directory = LoadDirectory(txn, InodeId(job.order().directory()));
  if (!directory) return {ErrorCode::kNotFound, "the parent directory of the target was removed"};
  ASSIGN_OR_RETURN(const std::unique_ptr<TreeSource> source, OpenTreeSource(job, txn));
  const InodeCopier copier(job.order(), *directory, command.time());
  if (job.top() == 0) {
    ASSIGN_OR_RETURN(const SourceEntry top, source->Top());
    RETURN_IF_ERROR(BeginHiddenTree(top, copier, command.time(), job, txn));
  }
  RETURN_IF_ERROR(
      GrowHiddenTree(*source, copier, SizeOfJobStep(command), command.time(), job, txn));
  if (job.head() == job.tail()) job.set_state(TreeJob::BUILT);
  return OkStatus();
}

Status PublishTreeJob(const v1::Command& command, TreeJob& job, MetadataTransaction& txn) {
  if (job.order().is_in_place()) {
    ASSIGN_OR_RETURN(const bool is_done, PublishInPlace(command, job, txn));
    if (!is_done) return OkStatus();
  } else {
    ASSIGN_OR_RETURN(v1::InodeRecord top, LoadDirectory(txn, InodeId(job.top())));
    RETURN_IF_ERROR(PlaceResult(top, command.time(), job, txn));
    if (job.top() != 0) return OkStatus();
  }
  if (job.order().relinks()) RETURN_IF_ERROR(RebindRemovedExports(txn));
  job.set_total_inodes(job.done_inodes());
  job.set_state(TreeJob::CLEANING);
  *job.mutable_ended() = command.time();
  return OkStatus();
}

Status FailTreeJob(const v1::Command& command, TreeJob& job) {
  if (IsDecided(job)) {
    if (job.code() == command.tree_job().code()) return OkStatus();
    return Status::Error(ErrorCode::kNotFound, "job {} has already {}", job.id(),
                         job.code() == 0 ? "finished" : "failed");
  }
  std::string message = command.tree_job().message();
  if (job.has_replacement()) {
    if (command.tree_job().code() == static_cast<uint32_t>(ErrorCode::kCancelled)) {
      return Status::Error(ErrorCode::kTextBusy,
                           "job {} cannot be cancelled: it has begun to replace its target",
                           job.id());
    }
    message += "; the target was changed already, and its old entries are in " + job.kept_name();
  }
  job.set_code(command.tree_job().code());
  job.set_message(Printable(message, kMostJobTextBytes));
  job.set_state(TreeJob::CLEANING);
  *job.mutable_ended() = command.time();
  return OkStatus();
}

Status CleanTreeJob(const v1::Command& command, TreeJob& job, MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(const auto snapshot, FindSnapshotOfJob(txn, job));
  if (snapshot) return {ErrorCode::kBusy, "the snapshot of the source still exists"};
  ASSIGN_OR_RETURN(bool is_clean, ShrinkHiddenTree(SizeOfJobStep(command), command, job, txn));
  if (is_clean && job.code() == 0) {
    ASSIGN_OR_RETURN(const std::unique_ptr<TreeSource> source, OpenTreeSource(job, txn));
    ASSIGN_OR_RETURN(is_clean, source->AfterAppearing(*job.mutable_source_cursor(), txn));
  }
  if (!is_clean) return OkStatus();
  job.set_state(TreeJob::ENDED);
  AddToTreeJobCount(-1, txn);
  return OkStatus();
}

Status RunTreeJobStep(const v1::Command& command, TreeJob& job, MetadataTransaction& txn) {
  using Step = v1::TreeJobCommand;
  const Step& step = command.tree_job();
  if (step.kind() == Step::START) return StartTreeJob(command, job, txn);
  ASSIGN_OR_RETURN(job, LoadTreeJob(txn, step.id()));
  const TreeJob::State state = job.state();
  if (step.kind() == Step::BUILD && (state == TreeJob::WAITING || state == TreeJob::BUILDING)) {
    return BuildTreeJob(command, job, txn);
  }
  if (step.kind() == Step::PUBLISH && state == TreeJob::BUILT) {
    return PublishTreeJob(command, job, txn);
  }
  if (step.kind() == Step::FAIL && step.code() != 0) return FailTreeJob(command, job);
  if (step.kind() == Step::CLEAN && state == TreeJob::CLEANING) {
    return CleanTreeJob(command, job, txn);
  }
  return Status::Error(ErrorCode::kBusy, "the step does not match the current state of job {}",
                       job.id());
}

}  // namespace

Result<v1::Outcome> RunTreeJobCommand(const v1::Command& command, MetadataTransaction& txn) {
  TreeJob job;
  const uint64_t quota_epoch = txn.state().books().quotas().limits_epoch();
  RETURN_IF_ERROR(RunTreeJobStep(command, job, txn));
  txn.Put(TreeJobKey(job.id()), job);
  v1::Outcome outcome;
  outcome.set_tree_job(job.id());
  if (txn.state().books().quotas().limits_epoch() != quota_epoch) {
    outcome.mutable_quotas()->set_has_new_epoch(true);
  }
  return outcome;
}

}  // namespace cairn
