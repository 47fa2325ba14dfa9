// The part of FileWriter whose callers wait for writes: flushes, syncs and ordered changes.
#include <algorithm>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "client/metadata/quota_calls.h"
#include "client/write/file_writer.h"
#include "common/await.h"
#include "common/cluster_version.h"

namespace cairn::client {

namespace {

// A wait outlasts the calls that it waits for, because their errors name the cause.
constexpr Duration kWaitSlack = std::chrono::seconds(5);

}  // namespace

// ---- Waiting and syncing ----

template <typename Predicate>
Status FileWriter::AwaitProgress(const Predicate& done) {
  if (done()) return OkStatus();
  HurryReservation();
  if (IsSending()) context_.chunks->scheduler().Hurry(id());
  ++waiters_;
  const absl::Cleanup end_wait = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { --waiters_; };
  const BootTime began = SystemClock().Now();
  while (!progress_.Await(mu_, done, began)) {
    if (!HasKeptWrites() && AwaitUntil(mu_, done, Deadline::After(kWaitSlack))) break;
    if (progress_.Expiry(began).Passed()) return TimedOutUnstored();
  }
  return OkStatus();
}

Status FileWriter::TimedOut(std::string_view what) const {
  const Status outage = context_.chunks->kept().cause();
  return Status::Error(
      ErrorCode::kDeadlineExceeded, "inode {}: {}{}{}", id(), what,
      outage.ok() ? "" : "; writes are buffered for servers that are offline or full: ",
      outage.message());
}

Status FileWriter::TimedOutUnstored() const {
  if (intent_.has_waiting())
    return TimedOut("timed out waiting for a metaserver to reserve chunks");
  if (contents_.buffer().in_flight() == 0)
    return TimedOut("timed out waiting for writes to be stored");
  return TimedOut("timed out waiting for the chunkservers to store writes");
}

bool FileWriter::ServersAreAway() const {
  return context_.chunks->kept().Any() || !context_.metadata->leases().IsRenewed();
}

Status FileWriter::AwaitStored(uint64_t write) {
  {
    absl::MutexLock lock(&mu_);
    const auto acknowledged = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
      return rounds_.IsAcknowledged(write);
    };
    RETURN_IF_ERROR(AwaitProgress(acknowledged));
    if (!contents_.HasInlineData()) return OkStatus();
  }
  return AwaitCommitted(write);
}

Status FileWriter::AwaitCommitted(uint64_t write) {
  absl::MutexLock lock(&mu_);
  const uint64_t failed_before = commits_.failures();
  const auto ended = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return rounds_.IsCommitted(write) ||
           (commits_.failures() != failed_before && !commits_.error().ok());
  };
  RETURN_IF_ERROR(AwaitProgress(ended));
  return rounds_.IsCommitted(write) ? OkStatus() : commits_.error();
}

Status FileWriter::FlushForRecall() {
  if (!IsUnlimited(context_.timeout)) return Flush();
  const uint64_t write = StartFlush();
  absl::MutexLock lock(&mu_);
  const auto done = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return rounds_.IsCommitted(write); };
  HurryReservation();
  context_.chunks->scheduler().Hurry(id());
  ++waiters_;
  const bool committed = AwaitUntil(mu_, done, Deadline::After(context_.background_timeout));
  --waiters_;
  return committed ? OkStatus() : TimedOut("timed out waiting for writes to be committed");
}

// Without the write lease no recall would bring the commit about before another mount looks.
bool FileWriter::SyncNeedsCommit(SyncScope scope) const {
  return !CheckLease().ok() || commits_.IsNeededForSync(scope, appends_.Recoverable());
}

// A lone frame asks for its own sync, unless a commit follows: the chunkservers and the metaservers
// then flush side by side. The first frame of a chunk waits for a flush anyway.
bool FileWriter::PlanSync(SyncScope scope) {
  if (is_journal_) contents_.set_inline_limit(kMaxInlineJournalBytes);
  rounds_.RequestSend();
  const WriteBuffer& buffer = contents_.buffer();
  const bool appends =
      appends_.IsLoneAppend() && CheckLease().ok() &&
      context_.metadata->session().cluster_version() >= kFewerCommitsClusterVersion;
  if (appends) appends_.RecordWith(rounds_.newest());
  const bool commits = !(appends && appends_.WouldRecover(buffer.end())) && SyncNeedsCommit(scope);
  if (commits) rounds_.RequestFlush();
  if (buffer.segments() != 1 || !syncs_.pending().empty()) return commits;
  const ChunkPresence chunk = contents_.PresenceOf(contents_.ChunkOf(buffer.end() - 1));
  if (!commits || chunk != ChunkPresence::kStored) syncs_.SyncWithWrite(rounds_.newest());
  return commits;
}

void FileWriter::OnFsynced(uint64_t write) {
  absl::MutexLock lock(&mu_);
  appends_.OnSynced(write);
}

Result<uint64_t> FileWriter::StoreForSync(SyncScope scope) {
  uint64_t newest = 0;
  bool commits = false;
  {
    absl::MutexLock lock(&mu_);
    newest = rounds_.newest();
    commits = PlanSync(scope);
  }
  Advance();
  Status stored;
  {
    absl::MutexLock lock(&mu_);
    ++advancing_waiters_;
    stored = AwaitProgress(
        [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return rounds_.IsAcknowledged(newest); });
    --advancing_waiters_;
    // A write has made a chunk in a hole, or the servers have not recorded an append.
    if (!commits && SyncNeedsCommit(scope)) {
      commits = true;
      rounds_.RequestFlush();
    }
  }
  Advance();
  RETURN_IF_ERROR(stored);
  RETURN_IF_ERROR(AwaitStored(newest));
  return commits ? newest : 0;
}

// One sync runs at a time. A second caller waits and then repeats what the first one left, so each
// fsync answers for itself.
Status FileWriter::SyncWithin(Duration timeout) {
  UnsyncedChunks chunks;
  {
    absl::MutexLock lock(&mu_);
    RETURN_IF_ERROR(
        AwaitProgress([this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return !syncs_.is_syncing(); }));
    chunks = syncs_.Begin();
    if (chunks.empty()) return OkStatus();
  }
  const SyncOutcome outcome = context_.chunks->Sync(*this, std::move(chunks), timeout);
  absl::MutexLock lock(&mu_);
  syncs_.End(outcome.left);
  if (!outcome.lost.ok()) RecordPowerLoss(outcome.lost);
  return outcome.status;
}

bool FileWriter::NeedsSync() const {
  absl::MutexLock lock(&mu_);
  return !references_.unlinked() && (!rounds_.IsClean() || syncs_.NeedsSync());
}

bool FileWriter::IsCommitted(uint64_t write) const {
  absl::MutexLock lock(&mu_);
  return rounds_.IsCommitted(write);
}

Status FileWriter::AwaitCommittedUntil(uint64_t write, Deadline deadline) {
  absl::MutexLock lock(&mu_);
  const auto done = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return rounds_.IsCommitted(write) || references_.unlinked();
  };
  if (done()) return OkStatus();
  HurryReservation();
  ++waiters_;
  const bool committed = AwaitUntil(mu_, done, deadline);
  --waiters_;
  if (committed) return OkStatus();
  if (!rounds_.IsAcknowledged(write)) return TimedOutUnstored();
  return TimedOut("timed out waiting for a metaserver to commit writes");
}

Result<FileWriter::SyncSnapshot> FileWriter::SnapshotForSync(Deadline deadline) const {
  absl::MutexLock lock(&mu_);
  const auto no_fsync = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return !syncs_.is_syncing(); };
  if (!no_fsync() && !AwaitUntil(mu_, no_fsync, deadline)) {
    return Fail(TimedOut("fsync timed out"));
  }
  const bool wanted = !references_.unlinked() && syncs_.pending().HasOwnWrites();
  return SyncSnapshot{wanted ? syncs_.pending() : UnsyncedChunks(), syncs_.acknowledgements()};
}

void FileWriter::OnSnapshotSynced(uint64_t acknowledgements, const SyncOutcome& outcome) {
  absl::MutexLock lock(&mu_);
  // A concurrent sync may have finished before the power failed.
  const bool was_unsynced = syncs_.All().HasOwnWrites();
  if (was_unsynced) syncs_.OnCopySynced(acknowledgements, outcome.left);
  if (was_unsynced && !outcome.lost.ok()) RecordPowerLoss(outcome.lost);
}

UnsyncedChunks FileWriter::Unsynced() const {
  absl::MutexLock lock(&mu_);
  return syncs_.All();
}

Status FileWriter::FlushAll(const std::vector<std::shared_ptr<FileWriter>>& files,
                            Deadline deadline) {
  struct Started {
    FileWriter* file;
    uint64_t errors;
    uint64_t failed_commits;
  };
  std::vector<Started> all;
  for (const std::shared_ptr<FileWriter>& file : files) {
    {
      absl::MutexLock lock(&file->mu_);
      all.push_back({file.get(), file->errors_.count(), file->commits_.failures()});
    }
    file->StartFlush();
  }
  Status first_failure;
  for (const Started& started : all) {
    const FileWriter& file = *started.file;
    absl::MutexLock lock(&file.mu_);
    const auto ended = [&]() ABSL_SHARED_LOCKS_REQUIRED(file.mu_) {
      return file.rounds_.IsClean() || file.commits_.failures() != started.failed_commits;
    };
    file.HurryReservation();
    if (!AwaitUntil(file.mu_, ended, deadline)) {
      return Status::Error(ErrorCode::kDeadlineExceeded, "timed out flushing inode {}", file.id());
    }
    const bool lost = file.errors_.count() != started.errors;
    if (first_failure.ok()) first_failure = lost ? file.errors_.last() : file.commits_.error();
  }
  return first_failure;
}

// ---- Changes that are ordered with the writes ----

Status FileWriter::WithWritesPaused(const std::function<Status()>& change) {
  {
    absl::MutexLock lock(&mu_);
    const auto alone = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return !admission_.paused(); };
    if (!progress_.Await(mu_, alone)) {
      return Status::Error(ErrorCode::kDeadlineExceeded,
                           "timed out waiting for inode {} to be truncated", id());
    }
    admission_.Pause();
  }
  Status status = Flush();
  if (status.ok()) status = change();
  {
    absl::MutexLock lock(&mu_);
    admission_.Resume();
    owner_.OnContentsChanged(0, UINT64_MAX);
  }
  owner_.OnMaybeIdle();
  return status;
}

Status FileWriter::WithCommitsPaused(bool sets_modify_time, const std::function<Status()>& change) {
  bool superseded = false;
  uint64_t newest = 0;
  {
    absl::ReleasableMutexLock lock(&mu_);
    // The change waits for the other sharers to commit, and one of them may wait for this one.
    // Recovering an append would undo the new time.
    const bool must_flush = admission_.is_shared() || (sets_modify_time && appends_.Recoverable());
    if (must_flush && !rounds_.IsClean()) {
      lock.Release();
      return WithWritesPaused(change);
    }
    commits_.Pause();
    const auto quiet = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
      return !contents_.commits().committing();
    };
    if (!progress_.Await(mu_, quiet)) {
      commits_.Resume();
      return Status::Error(ErrorCode::kDeadlineExceeded, "timed out committing inode {}", id());
    }
    superseded = sets_modify_time && commits_.DropModifyTime();
    newest = rounds_.newest();
  }
  Status status = change();
  {
    absl::MutexLock lock(&mu_);
    if (!status.ok() && superseded && rounds_.newest() == newest) commits_.RestoreModifyTime();
    commits_.Resume();
  }
  MaybeCommit();
  owner_.OnMaybeIdle();
  return status;
}

Status FileWriter::ForcePromotion() {
  uint64_t errors_before = 0;
  {
    absl::MutexLock lock(&mu_);
    contents_.set_inline_forbidden(true);
    errors_before = errors_.count();
  }
  Advance();
  absl::MutexLock lock(&mu_);
  const auto ended = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return !contents_.HasInlineData() || errors_.count() != errors_before;
  };
  RETURN_IF_ERROR(AwaitProgress(ended));
  return contents_.HasInlineData() ? errors_.last() : OkStatus();
}

Status FileWriter::WithDirectWrite(const std::function<Status()>& change) {
  return WithWritesPaused([&]() -> Status {
    {
      absl::MutexLock lock(&mu_);
      RETURN_IF_ERROR(CheckLease());
      rounds_.BeginDirectWrite();
    }
    Status status = ForcePromotion();
    if (status.ok()) status = change();
    absl::MutexLock lock(&mu_);
    commits_.EndDirectWrite();
    return status;
  });
}

Status FileWriter::WithCharge(uint64_t begin, uint64_t end, const std::function<Status()>& change) {
  if (!context_.metadata->session().allowances().any()) return change();
  absl::ReleasableMutexLock lock(&mu_);
  RETURN_IF_ERROR(CheckLease());  // Without it the chunks of the file are not known.
  const QuotaNeed need =
      charges_.NeedOf({begin, std::min(end, MaxFileSize(contents_.chunk_size()))});
  lock.Release();
  if (need.room.empty()) return change();
  ASSIGN_OR_RETURN(Charge charge,
                   SpendAllowance(*context_.metadata, need, Deadline::After(context_.timeout)));
  Status status = change();
  absl::MutexLock again(&mu_);
  charges_.Hold(std::move(charge));  // Its commit may be tried again.
  return status;
}

Status FileWriter::ReserveRange(uint64_t begin, uint64_t end) {
  const uint64_t size = CommittedAttributes().size();
  if (end <= size) return OkStatus();
  const uint64_t last = (end - 1) / chunk_size();
  for (uint64_t next = std::max(begin, size) / chunk_size(); next <= last;) {
    {
      absl::MutexLock lock(&mu_);
      if (intent_.Covers(static_cast<uint32_t>(next))) {
        ++next;
        continue;
      }
      intent_.Begin();
    }
    v1::ChunkRun chunks;
    chunks.set_first(static_cast<uint32_t>(next));
    chunks.set_count(static_cast<uint32_t>(std::min<uint64_t>(last + 1 - next, kMaxExtendChunks)));
    ASSIGN_OR_RETURN(const v1::EntryResponse entry, SendExtend(chunks));
    next = EndOfRun(chunks);
    absl::MutexLock lock(&mu_);
    Update(entry);
    intent_.AddReserved(chunks.first(), next);
  }
  return OkStatus();
}

UncommittedWrites FileWriter::OnDirectWriteAck(uint64_t offset, const WriteAck& ack) {
  absl::MutexLock lock(&mu_);
  syncs_.Add(contents_.ChunkOf(offset), ack.epoch, ack.place);
  NoteProgress();
  return commits_.OnDirectFrameStored(offset, ack);
}

Status FileWriter::CommitDirectWrite(UncommittedWrites writes, bool clear_set_id) {
  {
    absl::MutexLock lock(&mu_);
    commits_.QueueDirectWrite(std::move(writes));
    commits_.OnModified(context_.metadata->session().file_clock().Now(), clear_set_id);
  }
  return Flush();
}

void FileWriter::OnDirectWriteFailed(uint64_t end) {
  absl::MutexLock lock(&mu_);
  NoteFailedWrite(end);
}

// A request that names chunks, even none, does not queue behind the mounts that want to write.
Status FileWriter::BeginIntent() {
  {
    absl::MutexLock lock(&mu_);
    RETURN_IF_ERROR(
        AwaitProgress([this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return !intent_.ending(); }));
    intent_.Begin();
  }
  ASSIGN_OR_RETURN(const v1::EntryResponse entry, SendExtend(v1::ChunkRun()));
  Revalidate(entry);
  return OkStatus();
}

}  // namespace cairn::client
