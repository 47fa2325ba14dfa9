// The part of FileWriter whose callers wait for writes: flushes, syncs and ordered changes.
#include <algorithm>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "client/metadata/conversions.h"
#include "client/write/file_writer.h"
#include "common/await.h"

namespace cairn::client {

namespace {

// A wait outlasts the calls that it waits for, because their errors name the cause.
constexpr Duration kWaitSlack = std::chrono::seconds(5);
// An fsync leaves a modify time uncommitted if the committed one is less than this much older.
// Linux stamps files with a clock that is up to as coarse.
constexpr Duration kTimeGranularity = std::chrono::milliseconds(10);

bool IsOnlySlightlyOlder(const WallTime& earlier, const WallTime& later) {
  if (later.seconds < earlier.seconds || later.seconds - 1 > earlier.seconds) return false;
  const Duration gap = std::chrono::seconds(later.seconds - earlier.seconds) +
                       Duration(later.nanoseconds) - Duration(earlier.nanoseconds);
  return gap >= Duration::zero() && gap < kTimeGranularity;
}

}  // namespace

// ---- Waiting and syncing ----

bool FileWriter::Clean() const {
  return contents_.buffer().empty() && direct_write_ == kNoWrite && contents_.commits().empty();
}

bool FileWriter::Acknowledged(uint64_t write) const {
  return std::min(contents_.buffer().oldest_write(), direct_write_) > write;
}

bool FileWriter::Committed(uint64_t write) const {
  return Acknowledged(write) && contents_.commits().oldest_write() > write;
}

template <typename Predicate>
Status FileWriter::AwaitProgress(const Predicate& done) {
  if (done()) return OkStatus();
  HurryReservation();
  ++waiters_;
  const absl::Cleanup end_wait = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { --waiters_; };
  for (BootTime since = SystemClock().Now();; since = last_progress_) {
    const Duration left = since + context_.timeout - SystemClock().Now();
    if (AwaitUntil(mu_, done, Deadline::After(std::max(left, Duration::zero())))) return OkStatus();
    if (last_progress_ > since) continue;
    if (!HasKeptWrites() && AwaitUntil(mu_, done, Deadline::After(kWaitSlack))) return OkStatus();
    if (last_progress_ <= since) return TimedOut("its writes are not stored yet");
  }
}

Status FileWriter::TimedOut(std::string_view what) const {
  const Status outage = context_.chunks->kept().cause();
  return Status::Error(
      ErrorCode::kDeadlineExceeded, "inode {}: {}{}{}", id(), what,
      outage.ok() ? "" : "; writes are kept for servers that are away: ", outage.message());
}

bool FileWriter::ServersAreAway() const {
  return context_.chunks->kept().Any() || !context_.metadata->leases().IsRenewed();
}

void FileWriter::NoteProgress() {
  absl::MutexLock lock(&mu_);
  last_progress_ = SystemClock().Now();
}

Status FileWriter::AwaitStored(uint64_t write) {
  {
    absl::MutexLock lock(&mu_);
    const auto acknowledged = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return Acknowledged(write); };
    RETURN_IF_ERROR(AwaitProgress(acknowledged));
    if (!contents_.HasInlineData()) return OkStatus();
  }
  return AwaitCommitted(write);
}

Status FileWriter::AwaitCommitted(uint64_t write) {
  absl::MutexLock lock(&mu_);
  const uint64_t failed_before = failed_commits_;
  const auto ended = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return Committed(write) || (failed_commits_ != failed_before && !commit_error_.ok());
  };
  RETURN_IF_ERROR(AwaitProgress(ended));
  return Committed(write) ? OkStatus() : commit_error_;
}

// Without the write lease no recall would bring the commit about before another mount looks.
bool FileWriter::SyncNeedsCommit(SyncScope scope) const {
  if (!CheckLease().ok()) return true;
  if (!contents_.OnlyOverwrites() || direct_write_ != kNoWrite || !commit_error_.ok()) return true;
  if (scope == SyncScope::kData) return false;
  return !IsOnlySlightlyOlder(FromTime(contents_.attributes().modify_time()), modify_time_);
}

// A lone frame asks for its own sync, unless a commit follows: the chunkservers and the metaservers
// then flush side by side. The first frame of a chunk waits for a flush anyway.
Result<uint64_t> FileWriter::StoreForSync(SyncScope scope) {
  uint64_t newest = 0;
  bool commits = false;
  {
    absl::MutexLock lock(&mu_);
    newest = flush_up_to_ = last_write_;
    commits = SyncNeedsCommit(scope);
    if (commits) RequestFlush();
    const bool alone = contents_.buffer().segments() == 1 && unsynced_.empty();
    const auto in_new_chunk = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
      const uint32_t index = contents_.ChunkOf(contents_.buffer().end() - 1);
      return contents_.PresenceOf(index) != ChunkPresence::kStored;
    };
    if (alone && (!commits || in_new_chunk())) write_to_sync_ = newest;
  }
  Advance();
  Status stored;
  {
    absl::MutexLock lock(&mu_);
    ++advancing_waiters_;
    stored = AwaitProgress([&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return Acknowledged(newest); });
    --advancing_waiters_;
    if (!commits && SyncNeedsCommit(scope)) {  // A write has made a chunk in a hole.
      commits = true;
      RequestFlush();
    }
  }
  Advance();
  RETURN_IF_ERROR(stored);
  RETURN_IF_ERROR(AwaitStored(newest));
  return commits ? newest : 0;
}

// One sync runs at a time. A second caller waits and then repeats what the first one left, so each
// fsync answers for itself.
Status FileWriter::Sync() {
  UnsyncedChunks chunks;
  {
    absl::MutexLock lock(&mu_);
    RETURN_IF_ERROR(
        AwaitProgress([this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return syncing_.empty(); }));
    if (unsynced_.empty()) return OkStatus();
    std::swap(chunks, unsynced_);
    syncing_ = chunks;
  }
  const SyncOutcome outcome = context_.chunks->Sync(*this, std::move(chunks), context_.timeout);
  absl::MutexLock lock(&mu_);
  syncing_ = {};
  unsynced_.AddAll(outcome.left);
  if (!outcome.lost.ok()) RecordPowerLoss(outcome.lost);
  return outcome.status;
}

bool FileWriter::NeedsSync() const {
  absl::MutexLock lock(&mu_);
  return !unlinked_ && (!Clean() || !syncing_.empty() || unsynced_.HasOwnWrites());
}

Status FileWriter::AwaitCommittedUntil(uint64_t write, Deadline deadline) {
  absl::MutexLock lock(&mu_);
  const auto done = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return Committed(write) || unlinked_; };
  if (done()) return OkStatus();
  HurryReservation();
  ++waiters_;
  const bool committed = AwaitUntil(mu_, done, deadline);
  --waiters_;
  if (committed) return OkStatus();
  return TimedOut(Acknowledged(write) ? "no metaserver has committed its writes yet"
                                      : "its writes are not stored yet");
}

Result<FileWriter::SyncSnapshot> FileWriter::SnapshotForSync(Deadline deadline) const {
  absl::MutexLock lock(&mu_);
  const auto no_fsync = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return syncing_.empty(); };
  if (!no_fsync() && !AwaitUntil(mu_, no_fsync, deadline)) {
    return Fail(TimedOut("its fsync has not ended"));
  }
  const bool wanted = !unlinked_ && unsynced_.HasOwnWrites();
  return SyncSnapshot{wanted ? unsynced_ : UnsyncedChunks(), acknowledgements_};
}

void FileWriter::OnSnapshotSynced(uint64_t acknowledgements, const SyncOutcome& outcome) {
  absl::MutexLock lock(&mu_);
  if (acknowledgements == acknowledgements_ && syncing_.empty()) unsynced_ = outcome.left;
  if (!outcome.lost.ok()) RecordPowerLoss(outcome.lost);
}

UnsyncedChunks FileWriter::Unsynced() const {
  absl::MutexLock lock(&mu_);
  UnsyncedChunks chunks = unsynced_;
  chunks.AddAll(syncing_);
  return chunks;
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
      all.push_back({file.get(), file->errors_.count(), file->failed_commits_});
    }
    file->StartFlush();
  }
  Status first_failure;
  for (const Started& started : all) {
    const FileWriter& file = *started.file;
    absl::MutexLock lock(&file.mu_);
    const auto ended = [&]() ABSL_SHARED_LOCKS_REQUIRED(file.mu_) {
      return file.Clean() || file.failed_commits_ != started.failed_commits;
    };
    file.HurryReservation();
    if (!AwaitUntil(file.mu_, ended, deadline)) {
      return Status::Error(ErrorCode::kDeadlineExceeded, "inode {} is not flushed", file.id());
    }
    const bool lost = file.errors_.count() != started.errors;
    if (first_failure.ok()) first_failure = lost ? file.errors_.last() : file.commit_error_;
  }
  return first_failure;
}

// ---- Changes that are ordered with the writes ----

Status FileWriter::WithWritesPaused(const std::function<Status()>& change) {
  {
    absl::MutexLock lock(&mu_);
    const auto alone = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return !writes_paused_; };
    if (!AwaitUntil(mu_, alone, Deadline::After(context_.timeout))) {
      return Status::Error(ErrorCode::kDeadlineExceeded, "inode {} is being cut", id());
    }
    writes_paused_ = true;
    rest_of_append_.reset();
  }
  Status status = Flush();
  if (status.ok()) status = change();
  {
    absl::MutexLock lock(&mu_);
    writes_paused_ = false;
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
    if (shares_ && !Clean()) {
      lock.Release();
      return WithWritesPaused(change);
    }
    ++commit_pauses_;
    const auto quiet = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
      return !contents_.commits().committing();
    };
    if (!AwaitUntil(mu_, quiet, Deadline::After(context_.timeout))) {
      --commit_pauses_;
      return Status::Error(ErrorCode::kDeadlineExceeded, "a commit of inode {} is not answered",
                           id());
    }
    superseded = sets_modify_time && std::exchange(next_effects_.set_modify_time, false);
    newest = last_write_;
  }
  Status status = change();
  {
    absl::MutexLock lock(&mu_);
    if (!status.ok() && superseded && last_write_ == newest) next_effects_.set_modify_time = true;
    --commit_pauses_;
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
      direct_write_ = ++last_write_;
    }
    Status status = ForcePromotion();
    if (status.ok()) status = change();
    absl::MutexLock lock(&mu_);
    direct_write_ = kNoWrite;
    block_counts_.ForgetAll();
    return status;
  });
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
  const uint32_t index = contents_.ChunkOf(offset);
  UncommittedWrites writes;
  writes.runs.Add(index);
  writes.present[index] = block_counts_.Note(index, ack.version, ack.present_blocks);
  contents_.ClipToCutsSince(ack.generation, writes);
  AddUnsynced(index, ack.epoch);
  last_progress_ = SystemClock().Now();
  return writes;
}

Status FileWriter::CommitDirectWrite(UncommittedWrites writes, bool clear_set_id) {
  {
    absl::MutexLock lock(&mu_);
    writes.first_write = writes.last_write = std::exchange(direct_write_, kNoWrite);
    contents_.commits().Add(writes);
    NoteModified(clear_set_id);
  }
  return Flush();
}

void FileWriter::TaintIntent() {
  absl::MutexLock lock(&mu_);
  intent_.Taint();
}

}  // namespace cairn::client
