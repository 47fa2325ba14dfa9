#include "metaserver/machine/queues/jobs.h"

#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "common/cluster_version.h"
#include "metaserver/machine/feed/feed_writer.h"
#include "metaserver/machine/locks/locked_file.h"
#include "metaserver/machine/rows/name_rows.h"
#include "metaserver/machine/rows/seeded_bug.h"
#include "metaserver/machine/rows/timers.h"
#include "namespace/names.h"

namespace cairn {
namespace {

using Job = v1::JobRecord;

constexpr uint64_t kLongestDoubledDelayMs = 3'600'000;
// It is long past, so the timer ends the worker's lock at once.
constexpr uint64_t kDueOfRewrittenJob = 1;

v1::TimerKind TimerOfJob(const Job& job) {
  const bool has_worker = job.state() == Job::TAKEN || job.state() == Job::WRITING;
  return has_worker ? v1::TIMER_JOB_TIMEOUT : v1::TIMER_JOB_DELAY;
}

// Returns the session whose write intent is only left over from before PublishJob(), or 0.
uint64_t PublisherOf(const Job& job) {
  return job.state() == Job::WRITING ? 0 : job.writer();
}

// The jobs of one transaction have the same time, and rising numbers at the end of their names.
// Only the last digits count, so that a job moves by at most 10 ms.
uint32_t OffsetInBatch(std::string_view name) {
  constexpr size_t kOffsetDigits = 7;
  uint32_t offset = 0;
  const bool is_numbered =
      name.size() >= kSequenceDigits &&
      absl::SimpleAtoi(std::string(name.substr(name.size() - kOffsetDigits)), &offset);
  return is_numbered ? offset : 0;
}

void AddToJobCount(Job::State state, int64_t change, v1::QueueRecord& queue) {
  if (!Job::State_IsValid(state)) return;
  queue.mutable_counts()->Resize(Job::State_ARRAYSIZE, 0);
  queue.set_counts(state, queue.counts(state) + static_cast<uint64_t>(change));
}

void EraseJob(InodeId inode, const Job& job, MetadataTransaction& txn) {
  const InodeId directory(job.queue());
  txn.Erase(schema::JobKey(inode));
  if (job.due_ms() != 0) EraseTimer(TimerOfJob(job), job.due_ms(), inode, txn);
  std::optional<v1::QueueRecord> queue = FindQueue(txn, directory);
  if (!queue) return;
  AddToJobCount(job.state(), -1, *queue);
  if (job.state() == Job::READY) {
    txn.Erase(schema::ReadyJobKey(directory, job.position()));
    if (job.position() == queue->head()) queue->set_head(job.position() + 1);
    if (CountJobs(*queue, Job::READY) == 0) queue->set_head(queue->tail());
  }
  txn.Put(schema::QueueKey(directory), *queue);
}

v1::LockRecord LocksOfJob(const ReadView& view, InodeId inode) {
  return LoadRow<v1::LockRecord>(view, schema::LockKey(inode))
      .value_or(std::nullopt)
      .value_or(v1::LockRecord());
}

const v1::LockEntry* FindAnyFlock(const v1::LockRecord& locks) {
  const auto lock = std::ranges::find_if(locks.held(), &v1::LockEntry::flock);
  return lock == locks.held().end() ? nullptr : &*lock;
}

// Returns false if the name makes no job.
bool AddJob(InodeId directory, const std::string& name, InodeId inode, uint32_t mode,
            const v1::Time& now, MetadataTransaction& txn) {
  if (name.starts_with('.') || !FindQueue(txn, directory) || FindJob(txn, inode)) return false;
  Job job;
  job.set_queue(directory.value);
  job.set_name(name);
  job.set_since_ms(MillisecondsAfter(now));
  job.set_state(Job::IGNORED);
  S_ISREG(mode) ? OfferJob(inode, std::move(job), now, txn) : SetJob(inode, job, now, txn);
  return true;
}

// A file is one job at a time, so its names in queues come one after the other.
void AddJobOfOtherName(InodeId inode, const v1::Time& now, MetadataTransaction& txn) {
  const Result<v1::InodeRecord> file = LoadInode(txn, inode);
  if (!file || file->attributes().links() == 0) return;
  const uint32_t mode = file->attributes().mode();
  const bool holds_name = !file->name().empty();
  if (holds_name && AddJob(InodeId(file->parent()), file->name(), inode, mode, now, txn)) return;
  if (holds_name && (IsDirectory(*file) || file->attributes().links() == 1)) return;
  for (const InodeName& name : FindNameRows(txn, inode, kMostNamesTold)) {
    if (AddJob(name.directory, name.name, inode, mode, now, txn)) return;
  }
}

void FollowNamesOfJobs(const ChangeSet& changes, const v1::Time& now, MetadataTransaction& txn) {
  std::vector<InodeId> ended;
  for (const NameChange& name : changes.removed_names) {
    if (!FindQueue(txn, name.directory)) continue;
    const std::optional<Job> job = FindJob(txn, name.inode);
    if (!job || job->queue() != name.directory.value || job->name() != name.name) continue;
    EraseJob(name.inode, *job, txn);
    // The row of a file that leaves a hidden tree still has the old name.
    if (!changes.is_hidden) ended.push_back(name.inode);
  }
  for (const NameChange& name : changes.added_names) {
    const InodeSummary* inode = SummaryAfter(changes, name.inode);
    if (inode != nullptr) AddJob(name.directory, name.name, name.inode, inode->mode, now, txn);
  }
  for (const InodeId inode : ended) AddJobOfOtherName(inode, now, txn);
  for (const InodeChange& change : changes.inodes) {
    const bool is_removed = change.before && S_ISDIR(change.before->mode) && !change.after;
    if (!is_removed || !FindQueue(txn, change.inode)) continue;
    txn.Erase(schema::QueueKey(change.inode));
    v1::Books& books = *txn.mutable_state().mutable_books();
    books.set_queue_count(books.queue_count() - 1);
  }
}

// Only the event tells that the last descriptor is closed. A write intent may end before that.
void FollowWritersOfJobs(const ChangeSet& changes, const v1::Time& now, MetadataTransaction& txn) {
  for (const FileUse& use : changes.uses) {
    if (use.kind != FileUse::Kind::kBeganWriting) continue;
    std::optional<Job> job = FindJob(txn, use.inode);
    if (!job) continue;
    // The intent may have ended already, as when a restore cuts the file.
    if (job->state() == Job::WRITING) {
      job->set_writer(use.session.value);
      AwaitWriter(use.inode, *job, now, txn);
      continue;
    }
    job->clear_writer();
    if (job->state() == Job::TAKEN) {
      job->set_due_ms(kDueOfRewrittenJob);
      SetJob(use.inode, *job, now, txn);
      continue;
    }
    job->state() == Job::READY ? OfferJob(use.inode, *job, now, txn)
                               : txn.Put(schema::JobKey(use.inode), *job);
  }
  for (const InodeEvent& event : changes.events) {
    if (event.kind != v1::CHANGE_WRITTEN && event.kind != v1::CHANGE_ABANDONED) continue;
    const std::optional<Job> job = FindJob(txn, event.inode);
    if (!job) continue;
    if (event.kind == v1::CHANGE_WRITTEN && job->state() == Job::WRITING) {
      OfferJob(event.inode, *job, now, txn);
    } else if (event.kind == v1::CHANGE_ABANDONED && job->state() != Job::TAKEN &&
               PublisherOf(*job) == 0) {
      GiveJobUp(event.inode, *job, now, txn);
    }
  }
}

// A truncation needs no write intent.
void FailTruncatedJobs(const ChangeSet& changes, const v1::Time& now, MetadataTransaction& txn) {
  if (txn.state().cluster_version() < kSharedHostsClusterVersion) return;
  for (const InodeChange& change : changes.inodes) {
    if (!change.before || !change.after || change.before->size_bytes == change.after->size_bytes)
      continue;
    std::optional<Job> job = FindJob(txn, change.inode);
    if (!job || job->state() != Job::TAKEN) continue;
    job->set_due_ms(kDueOfRewrittenJob);
    SetJob(change.inode, *job, now, txn);
  }
}

// Also a file that is moved into a queue changes its inode.
void GiveUpIncompleteJobs(const ChangeSet& changes, const v1::Time& now, MetadataTransaction& txn) {
  for (const InodeChange& change : changes.inodes) {
    if (!change.after || !change.after->is_incomplete) continue;
    const std::optional<Job> job = FindJob(txn, change.inode);
    if (job && job->state() != Job::DEAD) GiveJobUp(change.inode, *job, now, txn);
  }
}

void FailAttempt(InodeId inode, Job job, const v1::Time& now, MetadataTransaction& txn) {
  const v1::QueueSettings settings =
      FindQueue(txn, InodeId(job.queue())).value_or(v1::QueueRecord()).settings();
  if (job.attempts() >= settings.attempts()) return GiveJobUp(inode, std::move(job), now, txn);
  if (settings.delay_ms() == 0) return OfferJob(inode, std::move(job), now, txn);
  const uint64_t first_ms = settings.delay_ms();
  const uint64_t doubled_ms = first_ms << std::min(job.attempts() - 1, 24u);
  const uint64_t delay_ms = std::max(first_ms, std::min(doubled_ms, kLongestDoubledDelayMs));
  job.set_state(Job::DELAYED);
  job.set_due_ms(MillisecondsAfter(now) + delay_ms);
  job.clear_lock_index();
  SetJob(inode, std::move(job), now, txn);
}

void FollowLocksOfJob(InodeId inode, const v1::Time& now, MetadataTransaction& txn) {
  const std::optional<Job> job = FindJob(txn, inode);
  if (!job) return;
  const v1::LockRecord locks = LocksOfJob(txn, inode);
  if (job->state() == Job::TAKEN) {
    if (FindFlock(locks, job->lock_index()) == nullptr) FailAttempt(inode, *job, now, txn);
  } else if (job->state() == (FindAnyFlock(locks) != nullptr ? Job::READY : Job::LOCKED)) {
    OfferJob(inode, *job, now, txn);
  }
}

}  // namespace

std::optional<v1::QueueRecord> FindQueue(const ReadView& view, InodeId directory) {
  return LoadRow<v1::QueueRecord>(view, schema::QueueKey(directory)).value_or(std::nullopt);
}

std::optional<v1::JobRecord> FindJob(const ReadView& view, InodeId inode) {
  return LoadRow<v1::JobRecord>(view, schema::JobKey(inode)).value_or(std::nullopt);
}

bool IsRewritten(const v1::JobRecord& job) {
  return job.state() == Job::TAKEN && job.due_ms() == kDueOfRewrittenJob;
}

uint64_t CountJobs(const v1::QueueRecord& queue, v1::JobRecord::State state) {
  return state < queue.counts_size() ? queue.counts(state) : 0;
}

// A scan is needed only behind jobs that were removed out of turn.
Result<InodeId> FindNextJob(const ReadView& view, InodeId directory, const v1::QueueRecord& queue) {
  InodeId next;
  if (CountJobs(queue, Job::READY) == 0) return next;
  const auto take = [&](std::string_view, std::string_view row) {
    if (row.size() == sizeof(uint64_t)) next = InodeId(schema::KeyNumber(row));
    return next == InodeId();
  };
  const std::string head = schema::ReadyJobKey(directory, queue.head());
  ASSIGN_OR_RETURN(const std::optional<std::string> row, view.Get(head));
  if (!row || take(head, *row)) {
    RETURN_IF_ERROR(view.Scan(schema::ReadyJobPrefix(directory), head, take));
  }
  return next;
}

void SetJob(InodeId inode, v1::JobRecord job, const v1::Time& now, MetadataTransaction& txn) {
  if (const std::optional<Job> old = FindJob(txn, inode)) EraseJob(inode, *old, txn);
  const InodeId directory(job.queue());
  std::optional<v1::QueueRecord> queue = FindQueue(txn, directory);
  if (!queue) return;
  AddToJobCount(job.state(), 1, *queue);
  if (job.state() == Job::READY) {
    job.set_position(queue->tail());
    queue->set_tail(queue->tail() + 1);
    txn.PutNumber(schema::ReadyJobKey(directory, job.position()), inode.value);
    txn.NoteReadyJob(directory);
  }
  if (job.due_ms() != 0) SetTimer(TimerOfJob(job), job.due_ms(), inode, directory, now, txn);
  txn.Put(schema::JobKey(inode), job);
  txn.Put(schema::QueueKey(directory), *queue);
}

void OfferJob(InodeId inode, v1::JobRecord job, const v1::Time& now, MetadataTransaction& txn) {
  const v1::ExtendRecord writers = LoadRow<v1::ExtendRecord>(txn, schema::ExtendKey(inode))
                                       .value_or(std::nullopt)
                                       .value_or(v1::ExtendRecord());
  job.set_writer(PublisherOf(job));
  for (int i = writers.sessions_size() - 1; i >= 0; --i) {
    if (writers.sessions(i) == job.writer()) continue;
    if (MetaBugIs(MetaBug::kHalfWrittenIsReady)) break;
    job.set_writer(writers.sessions(i));
    return AwaitWriter(inode, std::move(job), now, txn);
  }
  const v1::LockRecord locks = LocksOfJob(txn, inode);
  const v1::LockEntry* lock = FindAnyFlock(locks);
  job.set_state(lock == nullptr ? Job::READY : Job::LOCKED);
  job.set_lock_index(lock == nullptr ? 0 : lock->fencing_index());
  job.clear_due_ms();
  SetJob(inode, std::move(job), now, txn);
}

void PublishJob(InodeId inode, SessionId session, const v1::Time& now, MetadataTransaction& txn) {
  std::optional<Job> job = FindJob(txn, inode);
  if (!job || job->state() != Job::WRITING) return;
  job->set_state(Job::READY);
  job->set_writer(session.value);
  OfferJob(inode, *std::move(job), now, txn);
}

void AwaitWriter(InodeId inode, v1::JobRecord job, const v1::Time& now, MetadataTransaction& txn) {
  job.set_state(Job::WRITING);
  job.set_due_ms(MillisecondsAfter(now, timing::kSessionLife / std::chrono::seconds(1)));
  job.clear_lock_index();
  SetJob(inode, std::move(job), now, txn);
}

void GiveJobUp(InodeId inode, v1::JobRecord job, const v1::Time& now, MetadataTransaction& txn) {
  job.set_state(Job::DEAD);
  job.set_due_ms(MillisecondsAfter(now));
  job.clear_lock_index();
  SetJob(inode, std::move(job), now, txn);
}

void OrderRestoredJob(const v1::Attributes& file, const v1::Time& now, MetadataTransaction& txn) {
  if (txn.state().books().queue_count() == 0 ||
      txn.state().cluster_version() < kInPlaceRestoreClusterVersion)
    return;
  const InodeId inode(file.inode());
  std::optional<Job> job = FindJob(txn, inode);
  const v1::Time& time = file.modify_time();
  if (!job || job->state() != Job::READY || time.seconds() < 0 || time.seconds() > now.seconds())
    return;
  const InodeId directory(job->queue());
  std::optional<v1::QueueRecord> queue = FindQueue(txn, directory);
  const uint64_t position = static_cast<uint64_t>(time.seconds()) * 1'000'000'000 +
                            time.nanoseconds() + OffsetInBatch(job->name());
  if (!queue || txn.Get(schema::ReadyJobKey(directory, position)).value_or(std::nullopt)) return;
  txn.Erase(schema::ReadyJobKey(directory, job->position()));
  txn.PutNumber(schema::ReadyJobKey(directory, position), inode.value);
  job->set_position(position);
  queue->set_head(std::min(queue->head(), position));
  queue->set_tail(std::max(queue->tail(), position + 1));
  txn.Put(schema::JobKey(inode), *job);
  txn.Put(schema::QueueKey(directory), *queue);
}

void FollowJobs(const ChangeSet& changes, const v1::Time& now, MetadataTransaction& txn) {
  if (txn.state().books().queue_count() == 0) return;
  FollowNamesOfJobs(changes, now, txn);
  FollowWritersOfJobs(changes, now, txn);
  FailTruncatedJobs(changes, now, txn);
  GiveUpIncompleteJobs(changes, now, txn);
  for (const InodeId inode : changes.locked) FollowLocksOfJob(inode, now, txn);
}

}  // namespace cairn
