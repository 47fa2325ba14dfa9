// The steps that make queues, take jobs and give them back, and those that the timers of jobs run.
#include <sys/stat.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "common/cluster_version.h"
#include "common/mount_request.h"
#include "metaserver/machine/frozen/frozen_trees.h"
#include "metaserver/machine/locks/locked_file.h"
#include "metaserver/machine/queues/job_access.h"
#include "metaserver/machine/queues/jobs.h"
#include "metaserver/machine/queues/queue_status.h"
#include "metaserver/machine/rows/seeded_bug.h"
#include "metaserver/machine/rows/timers.h"
#include "metaserver/machine/transactions/steps.h"
#include "namespace/operations/new_entry.h"
#include "namespace/operations/operations.h"
#include "permissions/access.h"

namespace cairn {
namespace {

v1::QueueSettings UsualQueueSettings() {
  v1::QueueSettings settings;
  settings.set_attempts(5);
  settings.set_timeout_seconds(3600);
  settings.set_delay_ms(1000);
  return settings;
}

Status EndLocksOfStep(TransactionRun& run, InodeId inode,
                      const std::function<bool(const v1::LockEntry&)>& ends) {
  ASSIGN_OR_RETURN(LockedFile locks, LockedFile::Load(inode, run.txn()));
  LockEntries& held = *locks.record().mutable_held();
  held.erase(std::remove_if(held.begin(), held.end(), ends), held.end());
  RETURN_IF_ERROR(locks.Settle(run.command(), run.outcome(), run.txn()));
  run.EndChange();
  return OkStatus();
}

void SetJobTimeout(TransactionRun& run, const v1::Step& step, InodeId inode, v1::JobRecord job,
                   v1::StepResult& result) {
  const auto queue = FindQueue(run.txn(), InodeId(job.queue())).value_or(v1::QueueRecord());
  result.set_seconds(step.seconds() != 0 ? step.seconds() : queue.settings().timeout_seconds());
  job.set_due_ms(MillisecondsAfter(run.command().time(), result.seconds()));
  SetJob(inode, std::move(job), run.command().time(), run.txn());
}

// A queue that is older than the flag, or was merged by a restore, gets it at its first take.
void ShowAsQueue(TransactionRun& run, v1::InodeRecord directory) {
  if (directory.attributes().is_queue() ||
      run.txn().state().cluster_version() < kSharedHostsClusterVersion)
    return;
  directory.mutable_attributes()->set_is_queue(true);
  run.txn().StoreInode(directory);
  run.EndChange();
}

// It has the owner and the rights of its queue.
Result<InodeId> MakeDeadLetters(TransactionRun& run, v1::InodeRecord queue) {
  const v1::Command command = run.NewCommand(/*makes_inode=*/true);
  const v1::Attributes& rights = queue.attributes();
  ASSIGN_OR_RETURN(v1::InodeRecord made,
                   NewInode(command, run.txn(), queue, v1::Caller(), S_IFDIR, /*umask=*/0));
  v1::Attributes& attributes = *made.mutable_attributes();
  attributes.set_mode(rights.mode());
  attributes.set_uid(rights.uid());
  attributes.set_gid(rights.gid());
  attributes.set_access_acl(rights.access_acl());
  RETURN_IF_ERROR(StoreNewEntry(command, run.txn(), queue, kDeadLetters, made));
  run.EndChange();
  return InodeId(command.new_inode());
}

// Anything else under that name is moved aside. Returns 0 if that is impossible.
Result<InodeId> FindDeadLetters(TransactionRun& run, InodeId directory) {
  ASSIGN_OR_RETURN(v1::InodeRecord queue, LoadDirectory(run.txn(), directory));
  ASSIGN_OR_RETURN(const auto entry, FindEntry(run.txn(), directory, kDeadLetters));
  if (!entry) return MakeDeadLetters(run, std::move(queue));
  const Result<v1::InodeRecord> found = LoadDirectory(run.txn(), InodeId(entry->inode()));
  const bool is_usable =
      found && found->attributes().frozen_top() == 0 &&
      (found->attributes().uid() == queue.attributes().uid() || found->attributes().uid() == 0);
  const PathPlace place{directory, std::string(kDeadLetters), InodeId(entry->inode())};
  if (is_usable) return place.inode;
  if (run.txn().state().cluster_version() < kSharedHostsClusterVersion) return InodeId();
  const std::string aside = fmt::format("{}.{}", kDeadLetters, place.inode.value);
  ASSIGN_OR_RETURN(const auto taken, FindEntry(run.txn(), directory, aside));
  ASSIGN_OR_RETURN(const v1::InodeRecord other, LoadInode(run.txn(), place.inode));
  // The top of a frozen tree can be renamed, unless the queue is frozen too.
  const bool is_frozen_top = other.attributes().frozen_top() != 0;
  if (taken || !CheckNotFrozen(run.txn(), is_frozen_top ? queue : other).ok()) return InodeId();
  RETURN_IF_ERROR(run.Rename(place, {directory, aside, InodeId()}));
  ASSIGN_OR_RETURN(queue, LoadDirectory(run.txn(), directory));
  return MakeDeadLetters(run, std::move(queue));
}

// A job that cannot move stays where it is, and counts as dead there.
Status MoveToDeadLetters(TransactionRun& run, InodeId inode, v1::JobRecord job) {
  MetadataTransaction& txn = run.txn();
  const PathPlace from{InodeId(job.queue()), job.name(), inode};
  job.clear_due_ms();
  SetJob(inode, std::move(job), run.command().time(), txn);
  ASSIGN_OR_RETURN(const v1::InodeRecord file, LoadInode(txn, inode));
  if (!CheckNotFrozen(txn, file).ok()) return OkStatus();
  ASSIGN_OR_RETURN(const InodeId dead, FindDeadLetters(run, from.directory));
  if (dead == InodeId()) return OkStatus();
  const std::string suffix = fmt::format(".{}", inode.value);
  for (const std::string& name :
       {from.name, from.name.substr(0, kMaxNameBytes - suffix.size()) + suffix}) {
    ASSIGN_OR_RETURN(const auto taken, FindEntry(txn, dead, name));
    if (!taken) return run.Rename(from, {dead, name, InodeId()});
  }
  return OkStatus();
}

}  // namespace

Status RunMakeQueue(TransactionRun& run, const v1::Step& step, v1::StepResult& result) {
  MetadataTransaction& txn = run.txn();
  ASSIGN_OR_RETURN(const v1::InodeRecord directory, run.FindDirectory(step.path()));
  const InodeId id(directory.attributes().inode());
  if (!IsOwner(directory.attributes(), run.caller())) {
    return {ErrorCode::kPermission, "only the owner of the directory can configure it as a queue"};
  }
  RETURN_IF_ERROR(CheckNotFrozen(txn, directory));
  run.Hold(id);
  result.set_inode(id.value);
  const std::optional<v1::QueueRecord> old = FindQueue(txn, id);
  v1::QueueRecord queue = old.value_or(v1::QueueRecord());
  if (!old) {
    ASSIGN_OR_RETURN(const bool is_empty, IsEmptyDirectory(txn, id));
    if (!is_empty) {
      return {ErrorCode::kNotEmpty,
              "the directory is not empty: create the queue first, then move the jobs in"};
    }
    *queue.mutable_settings() = UsualQueueSettings();
    v1::Books& books = *txn.mutable_state().mutable_books();
    books.set_queue_count(books.queue_count() + 1);
  }
  queue.mutable_settings()->MergeFrom(step.queue());
  queue.DiscardUnknownFields();
  if (queue.settings().attempts() == 0 || queue.settings().timeout_seconds() == 0) {
    return {ErrorCode::kInvalidArgument,
            "a job needs at least one attempt and a time limit of at least 1 second"};
  }
  txn.Put(schema::QueueKey(id), queue);
  ShowAsQueue(run, directory);
  return OkStatus();
}

// The attempt counts from here, because a job may kill the host that takes it (rule T5).
Status RunTake(TransactionRun& run, const v1::Step& step, v1::StepResult& result) {
  MetadataTransaction& txn = run.txn();
  ASSIGN_OR_RETURN(const v1::InodeRecord directory, run.FindDirectory(step.path()));
  const InodeId id(directory.attributes().inode());
  ASSIGN_OR_RETURN(v1::QueueRecord queue, LoadQueue(txn, id));
  RETURN_IF_ERROR(AsSystemError(
      CheckAccess(directory.attributes(), run.caller(), kMayRead | kMayWrite | kMayExecute)));
  RETURN_IF_ERROR(CheckNotFrozen(txn, directory));
  run.Hold(id);
  ASSIGN_OR_RETURN(const InodeId oldest, FindNextJob(txn, id, queue));
  InodeId inode = oldest;
  if (txn.state().cluster_version() >= kSharedHostsClusterVersion) {
    ASSIGN_OR_RETURN(inode, FindJobFor(txn, directory.attributes(), queue, run.caller()));
  }
  if (inode == InodeId()) return OkStatus();
  ShowAsQueue(run, directory);
  std::optional<v1::JobRecord> job = FindJob(txn, inode);
  if (!job) return Status::Error(ErrorCode::kCorruption, "job {} has no metadata row", inode);
  if (inode == oldest) queue.set_head(job->position());
  txn.Put(schema::QueueKey(id), queue);

  ASSIGN_OR_RETURN(const v1::InodeRecord file, LoadInode(txn, inode));
  ASSIGN_OR_RETURN(const v1::LockEntry lock, run.Lock(inode));
  const bool counts = job->attempts() == 0 || !MetaBugIs(MetaBug::kAttemptNotCounted);
  job->set_state(v1::JobRecord::TAKEN);
  job->set_attempts(job->attempts() + (counts ? 1 : 0));
  job->set_lock_index(lock.fencing_index());
  result.set_inode(inode.value);
  result.set_name(job->name());
  result.set_token(TokenOf(lock, txn.state()));
  result.set_attempts(job->attempts());
  result.set_has_xattrs(file.attributes().xattrs() > 0 &&
                        txn.state().cluster_version() >= kSharedHostsClusterVersion);
  AddSmallContents(file, run.caller(), result);
  SetJobTimeout(run, step, inode, *std::move(job), result);
  run.EndChange();
  return OkStatus();
}

Status RunExtend(TransactionRun& run, const v1::Step& step, v1::StepResult& result) {
  ASSIGN_OR_RETURN(const PathPlace place, run.FindExisting(step.path()));
  ASSIGN_OR_RETURN(LockedFile locks, LockedFile::Load(place.inode, run.txn()));
  const std::optional<v1::JobRecord> job = FindJob(run.txn(), place.inode);
  const bool is_taken = job && job->state() == v1::JobRecord::TAKEN && !IsRewritten(*job);
  const v1::LockEntry* lock = is_taken ? FindFlock(locks.record(), job->lock_index()) : nullptr;
  if (!job || lock == nullptr || !SameOwner(*lock, run.OwnLock())) {
    return {ErrorCode::kNoLocks, "this worker does not hold the job"};
  }
  result.set_inode(place.inode.value);
  SetJobTimeout(run, step, place.inode, *job, result);
  return OkStatus();
}

Status RunRelease(TransactionRun& run, const v1::Step& step, v1::StepResult&) {
  const v1::LockEntry own = run.OwnLock();
  return EndLocksOfStep(run, InodeId(step.inode()),
                        [&](const v1::LockEntry& lock) { return SameOwner(lock, own); });
}

// The worker need not hold the job: after a timeout, it may be a dead letter already.
Status RunRecordFailure(TransactionRun& run, const v1::Step& step, v1::StepResult&) {
  ASSIGN_OR_RETURN(const v1::InodeRecord directory, run.FindDirectory(step.path()));
  const InodeId id(directory.attributes().inode());
  RETURN_IF_ERROR(LoadQueue(run.txn(), id));
  RETURN_IF_ERROR(AsSystemError(
      CheckAccess(directory.attributes(), run.caller(), kMayRead | kMayWrite | kMayExecute)));
  ASSIGN_OR_RETURN(const auto file, LoadRegularFile(run.txn(), InodeId(step.inode())));
  ASSIGN_OR_RETURN(const auto dead, FindEntry(run.txn(), id, kDeadLetters));
  const auto job = FindJob(run.txn(), InodeId(step.inode()));
  const bool is_of_queue = job ? job->queue() == id.value : dead && file.parent() == dead->inode();
  if (!is_of_queue || !MayTakeJob(directory.attributes(), file.attributes(), run.caller())) {
    return {ErrorCode::kNotFound, "the queue has no such job for this worker"};
  }
  v1::Command command = run.NewCommand();
  v1::SetXattrRequest& set = *command.mutable_set_xattr();
  set.set_inode(step.inode());
  set.set_name(kFailureAttribute);
  set.set_value(step.data());
  RETURN_IF_ERROR(SetXattr(command, run.txn()));
  run.EndChange();
  return OkStatus();
}

Status ExpireJob(TransactionRun& run, const v1::Step& step, v1::StepResult&) {
  MetadataTransaction& txn = run.txn();
  const v1::Time& now = run.command().time();
  const InodeId inode(step.inode());
  EraseTimer(step.timer(), step.due_ms(), inode, txn);
  const std::optional<v1::JobRecord> job = FindJob(txn, inode);
  if (!job || job->due_ms() != step.due_ms()) return OkStatus();
  if (job->state() == v1::JobRecord::DEAD) return MoveToDeadLetters(run, inode, *job);
  if (job->state() == v1::JobRecord::TAKEN) {
    return EndLocksOfStep(run, inode, [&](const v1::LockEntry& lock) {
      return lock.flock() && lock.fencing_index() == job->lock_index();
    });
  }
  if (job->state() != v1::JobRecord::WRITING) {
    OfferJob(inode, *job, now, txn);
    return OkStatus();
  }
  // No event tells of a session that ends between its write intent and its last close.
  ASSIGN_OR_RETURN(const auto writer, txn.Get(schema::SessionKey(SessionId(job->writer()))));
  writer ? AwaitWriter(inode, *job, now, txn) : GiveJobUp(inode, *job, now, txn);
  return OkStatus();
}

}  // namespace cairn
