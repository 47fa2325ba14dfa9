// The state machine that takes the writes of one file to the servers:
//
//   buffered -> reserved -> sent -> acknowledged -> committed
//
// The data goes first and the size that shows it last (rule L10), all within timing::kFlushDelay.
// README.md says what moves a write from each phase to the next.
#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "client/cache/kernel_invalidator.h"
#include "client/chunks/chunk_client.h"
#include "client/metadata/access_times.h"
#include "client/write/buffer_admission.h"
#include "client/write/commit_planner.h"
#include "client/write/file_contents.h"
#include "client/write/file_references.h"
#include "client/write/inode_tracker.h"
#include "client/write/lease_backoffs.h"
#include "client/write/progress_timer.h"
#include "client/write/promotion.h"
#include "client/write/quota_charges.h"
#include "client/write/readable_file.h"
#include "client/write/sync_tracker.h"
#include "client/write/write_budget.h"
#include "client/write/write_errors.h"
#include "client/write/write_intent.h"
#include "client/write/write_rounds.h"
#include "common/cancellation.h"

namespace cairn::client {

// What all writers of a mount share.
struct WriteContext {
  uint64_t file_buffer_bytes;
  Duration timeout;             // For callers. Unlimited on a hard mount.
  Duration background_timeout;  // For work that is retried anyway. Always limited.
  Duration rest_of_append;
  WriteBudget* budget;
  LeaseBackoffs* lease_backoffs;
  ChunkClient* chunks;
  MetadataClient* metadata;
  AccessTimes* access_times;
  KernelInvalidator* kernel;
  ThreadPool* pool;
  std::function<void()> start_flushing_all;  // A writer calls it when the budget is used up.
};

// It holds the lock, waits and calls the servers; its members own the state and its invariants.
// Thread-safe. It takes only leaf locks under its own, and never calls a server under it.
class FileWriter final : public ReadableFile {
 public:
  // The object that contains the writer. Pending work keeps it alive.
  class Owner : public std::enable_shared_from_this<Owner> {
   public:
    virtual ~Owner() = default;
    // These six run under the writer's lock. The last may refuse the pages of a writeback.
    virtual void OnContentsChanged(uint64_t begin, uint64_t end) = 0;
    virtual void OnOwnChange(uint64_t version) = 0;
    virtual void OnForeignResize() = 0;
    virtual void OnForeignRights() = 0;
    virtual void OnForeignWrite() = 0;
    virtual Status CheckPages(uint64_t begin, uint64_t end) const = 0;
    // These two run without the lock. An append went to another offset than the kernel named, and
    // the file may have become idle.
    virtual void OnAppendMoved() = 0;
    virtual void OnMaybeIdle() = 0;
    virtual KernelPages& kernel_pages() = 0;
  };

  FileWriter(const WriteContext& context, Owner& owner, InodeId id, SessionId session);
  std::shared_ptr<FileWriter> Shared() { return {owner_.shared_from_this(), this}; }

  // Writing.

  // Buffers the data, and waits for room if it must. Without the write lease it returns
  // kWouldBlock, and then nothing of a write of up to 4 MiB was buffered. Returns kFileTooBig
  // beyond the last chunk, and kQuotaExceeded if a quota lacks room for it.
  Status Write(uint64_t offset, WriteKind kind, std::span<const std::byte> data);
  QuotaNeed QuotaNeedOf(ByteRange bytes) const;
  // Asks the metaserver for the write lease, which also brings the true size. If `enough` is given
  // and other mounts write too, it may get a lease on those bytes instead (rule L15).
  Status AcquireLease(bool for_writeback, std::optional<ByteRange> enough = std::nullopt);
  bool HasLease() const;  // A range does not count.
  // While the lease is being given back, the kernel's dirty pages are accepted without it (rule
  // L4).
  void AcceptWriteback(bool accept);
  // So is the rest of an append that the kernel has split. This waits a short time for it, and
  // refuses it from then on.
  void AwaitRestOfAppend();
  // These two enclose the handling of each append that the kernel sends.
  void BeginAppend();
  void EndAppend();

  // Flushing. A wait ends when the writes are done or lost, or when the file has made no progress
  // for the timeout. The writes are kept then. A loss is not returned here: TakeError reports it.

  // Starts to send all writes so far, and returns the number of the newest.
  uint64_t StartFlush();
  // Waits until chunkservers have the writes up to this one, or the metaserver if they are inline.
  Status AwaitStored(uint64_t write);
  // If a commit fails and will be retried, this returns its error.
  Status AwaitCommitted(uint64_t write);
  Status Flush() { return AwaitCommitted(StartFlush()); }
  // Ends even on a hard mount, because the recalls of other files need the thread.
  Status FlushForRecall();
  // Flushes until all writes so far are stored, and begins their commit if the sync needs one.
  // Returns the write for AwaitCommitted(), or 0 if the commit is left to the timer.
  Result<uint64_t> StoreForSync(SyncScope scope);
  // An fsync that began after this write has succeeded.
  void OnFsynced(uint64_t write);
  // Brings the acknowledged chunks to disk. Those that fail stay unsynced for the next call.
  Status Sync() { return SyncWithin(context_.timeout); }
  Status SyncWithin(Duration timeout);
  // Flushes many files side by side, and returns the first failure or loss.
  static Status FlushAll(const std::vector<std::shared_ptr<FileWriter>>& files, Deadline deadline);

  // Committing many small files at once (commit_batcher.h).

  // Returns whether the file is closed, and its writes need only a commit of inline data.
  bool MayJoinBatch() const;
  // Returns that commit, or else flushes the file as usual. Commit or EndCommit must follow.
  std::optional<v1::CommitWriteRequest> BeginBatchedCommit();
  void Commit(v1::CommitWriteRequest request);
  void EndCommit(const v1::CommitWriteRequest& request, const Result<v1::EntryResponse>& reply);

  // Journals (client/inline_journals.h). In between, an fsync may keep more data in the inode.

  void BeginJournal();
  // Returns whether the inode has more data than an ordinary file's.
  bool EndJournal();
  // Starts to move the inline data into a chunk. REQUIRES: the caller has a writable handle.
  void StartPromotion();

  // Returns whether the mount knows of servers that are away, so that close(2) must wait.
  bool ServersAreAway() const;

  // Syncing many files at once (client/unsynced_files.h).

  // Returns whether writes of this mount are not on disk yet, and the file still has a name.
  bool NeedsSync() const;
  // Waits until the writes up to this one are committed or lost, however often a commit fails.
  Status AwaitCommittedUntil(uint64_t write, Deadline deadline);
  bool IsCommitted(uint64_t write) const;
  struct SyncSnapshot {
    UnsyncedChunks chunks;
    uint64_t acknowledgements = 0;
  };
  // The chunks stay unsynced meanwhile, so that an fsync still answers for itself.
  Result<SyncSnapshot> SnapshotForSync(Deadline deadline) const;
  void OnSnapshotSynced(uint64_t acknowledgements, const SyncOutcome& outcome);
  // The chunks of a running fsync are among these, because it may yet fail.
  UnsyncedChunks Unsynced() const;

  // Lost writes (write_errors.h).

  WriteErrors::Cursor ErrorCursorForNewHandle() const;
  // The writer's lock guards the cursor.
  Status TakeError(WriteErrors::Cursor& cursor);
  WriteErrors::Cursor ReadCursor(const WriteErrors::Cursor& cursor) const {
    const absl::MutexLock lock(&mu_);
    return cursor;
  }
  void AdvanceCursor(WriteErrors::Cursor& cursor, WriteErrors::Cursor to) const {
    const absl::MutexLock lock(&mu_);
    cursor = std::max(cursor, to);
  }
  // The same for an error that neither cursor has seen. It advances only `shown`. After a lost
  // session it ignores `shown`.
  Status ShowError(const WriteErrors::Cursor& taken, WriteErrors::Cursor& shown);
  bool HasErrorSince(WriteErrors::Cursor cursor) const;
  Status TakeUnreportedError();
  // Flushes, and also returns a loss that was unreported or happens meanwhile.
  Status FlushAndTakeError();
  void RecordError(const Status& error);
  // The buffered writes end with the session or the mount.
  void OnBufferDropped(LossCause cause, const Status& error);
  // The file was truncated to nothing, so earlier writes no longer matter. REQUIRES: writes are
  // paused.
  void OnEmptied();
  void OnTruncated();
  // Returns the last loss since the file was emptied, also if it has no name.
  Status LastLoss() const;
  // The kernel drops a page that it could not write back.
  void OnPageRefused(const Status& cause);

  // Changes that must be ordered with the writes. `change` runs without the lock.

  // Flushes, and keeps new writes waiting while `change` runs.
  Status WithWritesPaused(const std::function<Status()>& change);
  // Runs `change` while no commit is in flight. If it sets the modify time, the earlier writes no
  // longer do.
  Status WithCommitsPaused(bool sets_modify_time, const std::function<Status()>& change);
  // Runs a change that writes chunks without the buffer. New writes wait, inline data is promoted
  // first, and a recall waits for the change. Returns kWouldBlock without the write lease.
  Status WithDirectWrite(const std::function<Status()>& change);
  // Runs a change that may allocate [begin, end), once the quotas have room for that. Returns
  // kWouldBlock without the write lease.
  Status WithCharge(uint64_t begin, uint64_t end, const std::function<Status()>& change);
  // Such a change uses these three: before its frames, after each one, and at its end.
  Status ReserveRange(uint64_t begin, uint64_t end);
  UncommittedWrites OnDirectWriteAck(uint64_t offset, const WriteAck& ack);
  Status CommitDirectWrite(UncommittedWrites writes, bool clear_set_id);
  void OnDirectWriteFailed(uint64_t end);

  // Handles.

  void AddHandle();
  // The file was created for writing. That reserved its first chunks if it is `committed`.
  void OnCreated(bool committed);
  // The file counts for the quotas of this directory. With 0 the leader is asked when it matters.
  void SetDirectory(InodeId directory);
  InodeId Directory() const;  // It is current while the mount has the write lease.
  // An earlier handle of this session left the intent tainted.
  void InheritTaintedIntent();
  void InheritUnsynced(const UnsyncedChunks& chunks);
  // Returns whether the last close is to announce the file as written.
  bool OwesWrittenEvent() const;
  // It was so under a lost session, whose end has announced the file as abandoned.
  void InheritOwedEvent();
  // A descriptor is closed. If the file has one handle, no write is likely to follow, so the commit
  // of a small file `may_end_intent`. Returns whether the file is small.
  bool OnClose(bool may_end_intent = true);
  // Begins such an intent again if the file is still open, so that it does not arrive as complete.
  void BeforeNewName();
  // Registers this mount as a writer before any write. REQUIRES: the caller has a writable handle.
  Status BeginIntent();
  void RemoveHandle();
  // The handle is read-only. It keeps no write intent alive, and ends with RemoveReader().
  void MakeHandleReader();
  void RemoveReader();
  bool HasHandles() const;
  bool HasWritableHandles() const;
  uint64_t CurrentGeneration() const;
  // Returns whether the file is closed and committed, and its intent is about to end.
  bool IsEndingIntent() const;
  // The file has lost its last name. Its writes are abandoned with its last handle.
  void OnUnlinked();
  bool IsUnlinked() const;

  struct IdleState {
    v1::Attributes attributes;
    IntentState intent = IntentState::kNone;
    UnsyncedChunks unsynced;
    Status unreported_error;
  };
  // Returns nullopt while the file has handles or unfinished work.
  std::optional<IdleState> StateIfIdle() const;

  // Handovers (decision 0072).

  // Returns kBusy while a write is not on disk, or a commit is due.
  Status Save(v1::SavedFile& saved) const;
  // Works at any moment, but the map lists no contents.
  void Describe(v1::SavedFile& saved) const;
  // REQUIRES: it has learned the entry, and has all its handles.
  void Restore(const v1::SavedFile& saved);

  // Replies of the metaserver.

  void Learn(const v1::EntryResponse& entry) override;
  // Cached contents stay valid if no other change came before this one.
  void LearnOwnChange(const v1::EntryResponse& entry);
  // For a reply that brings a lease. Cached contents are dropped if its version differs at all.
  void Revalidate(const v1::EntryResponse& entry);
  // The leader has taken this access time. Another version than `version` may have a chosen one.
  void LearnAccessTime(uint64_t version, const v1::Time& time);

  struct Reconciled {
    uint64_t allocated_bytes = 0;
    bool stable = false;  // No write of this mount will change the attributes.
  };
  // Learns the entry, then gives it the newest attributes with the uncommitted writes on top.
  Reconciled Reconcile(v1::EntryResponse& entry);

  // Queries. Each returns a copy of one moment.

  v1::Layout layout() const override;
  uint32_t chunk_size() const override;
  v1::ChunkAddress AddressOf(uint32_t index) const override;
  bool HasChunk(uint32_t index) const override;
  bool NeedsReservation(uint64_t offset, uint64_t end) const override;
  void NoteProgress() override { progress_.NoteProgress(); }

  uint64_t Size() const override;
  bool IsClean() const;
  // Returns whether the end of the session would lose writes.
  bool HasVolatileWrites() const;
  bool HasUnreportedError() const;
  bool HasInlineData() const;
  bool HasSetId() const;
  uint64_t WriteCount() const;
  uint64_t BufferedBytes() const;
  IntentState intent_state() const;
  InodeTimes Times() const;
  // Returns when a reply last showed another mount's write, by the session's silence clock.
  BootTime ForeignWriteSeen() const;
  // Returns the version of the known contents, or 0 if a listing has shown a newer one.
  uint64_t ContentsVersion() const;
  // See InodeTracker. No read is planned beyond this offset.
  std::optional<uint64_t> UnconfirmedFrom() const;
  v1::Attributes CommittedAttributes() const;
  RunSet CommittedChunks() const;
  // Returns the attributes with the uncommitted writes on top, or nullopt if there are none.
  std::optional<v1::Attributes> DirtyAttributes() const;
  // The pieces stop at the end of the file.
  std::vector<ReadPiece> PlanRead(uint64_t offset, uint64_t length) override;
  // Returns whether chunkservers have the newest bytes of [begin, end), which lies in one chunk.
  bool IsStored(uint64_t begin, uint64_t end) const override;
  KnownExtents ExtentsFrom(uint64_t offset) const override;

 private:
  using Origin = InodeTracker::Origin;

  // Buffered.
  Status BufferPiece(uint64_t& offset, WriteKind kind, std::span<const std::byte> data);
  // Returns kQuotaExceeded, and sets `need`, if neither `charge` nor the allowances suffice.
  Status TryBufferPiece(uint64_t& offset, WriteKind kind, std::span<const std::byte> data,
                        std::optional<Charge>& charge, QuotaNeed& need);
  // Moves `began` forward while other files drain.
  Status AcquireBudget(uint64_t offset, WriteKind kind, size_t length, BootTime& began);
  bool MayOverdraw(uint64_t offset, size_t length, Deadline deadline);
  Status Admit(uint64_t& offset, WriteKind kind, size_t length, BootTime began)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool HasLeaseAt(uint64_t version) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  Status CheckLease() const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  void ArmTimer() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void OnTimer();
  std::optional<Segment> TakeFrame() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Moves every write as far as it can go without waiting.
  void Advance();

  // Reserved.
  bool IsUnreserved(uint64_t offset, uint64_t end) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  void AdvanceWaitingFrames();
  void BeginReserve(const v1::ChunkRun& chunks);
  void Reserve(const v1::ChunkRun& chunks);
  void OnReserved(const Status& status);
  // Somebody waits for frames that wait for a queued reservation.
  void HurryReservation() const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  Result<v1::EntryResponse> SendExtend(const std::optional<v1::ChunkRun>& chunks,
                                       v1::ExtendRequest request = {});

  // Sent and acknowledged.
  void Send(const Segment& frame);
  void OnFrameDone(const Segment& frame, const Status& status, const WriteAck& ack);
  void DropFrame(const Segment& frame, const Status& cause) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void NoteFailedWrite(uint64_t end) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  // Committed.
  bool MustReportFailedWrites() const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  bool SyncNeedsCommit(SyncScope scope) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  // Starts the writes of a sync, and returns whether a commit is to follow them.
  bool PlanSync(SyncScope scope) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool IsEmptyCommitDue() const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  void MaybeCommit();
  v1::CommitWriteRequest BeginCommit() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool IsClosingSmallFile() const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  bool IsClosedSmallFile() const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  // Returns false if the commit will be retried.
  bool OnCommitReply(const Result<v1::EntryResponse>& reply) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void AssumeAppendsRecovered() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void FinishCommit() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void ReleaseLeaseIfLast(const v1::CommitWriteRequest& request) const;

  // These have the feed tell of the file as written, and then remove its last handle.
  void TellWritten();
  void BeginIntentToTell();

  // Promotes the inline data and waits for that.
  Status ForcePromotion();

  // Small files (file_writer_promotion.cc). A promotion moves inline data into chunk 0 (rule L6).
  bool PromotionIsDue() const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  bool NextCommitPromotes() const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  bool MustEndMove() const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  void BeginPromotion(const v1::CommitWriteRequest& commit);
  // `errors` is the file's count of errors when the promotion began.
  void ContinuePromotion(const std::shared_ptr<Promotion>& promotion, WriteErrors::Cursor errors);
  void CommitPromotion(const Promotion& promotion, WriteErrors::Cursor errors);
  bool HasMappedWrites();
  void FailPromotion(const Status& cause);
  void PostponePromotion(const Status& cause);
  void RebaseInlineWrites(ErrorCode refusal);

  // Tells the handles and the mount's LossLog.
  void LogLoss(LossCause cause, const Status& error) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void RecordLoss(const Status& cause) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void RecordPowerLoss(const Status& cause) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  LossLog& losses() const { return context_.metadata->session().losses(); }
  // The error says what the mount waits for.
  Status TimedOut(std::string_view what) const;
  Status TimedOutUnstored() const ABSL_SHARED_LOCKS_REQUIRED(mu_);

  void Update(const v1::EntryResponse& entry, Origin origin = Origin::kUnknown)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  template <typename Predicate>
  Status AwaitProgress(const Predicate& done) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const WriteContext& context_;
  Owner& owner_;
  ProgressTimer progress_;

  mutable absl::Mutex mu_;
  FileContents contents_ ABSL_GUARDED_BY(mu_);
  InodeTracker inode_ ABSL_GUARDED_BY(mu_){contents_};
  WriteRounds rounds_ ABSL_GUARDED_BY(mu_){contents_};
  BufferAdmission admission_ ABSL_GUARDED_BY(mu_);
  QuotaCharges charges_ ABSL_GUARDED_BY(mu_);
  WriteIntent intent_ ABSL_GUARDED_BY(mu_);  // The buffer counts its waiting frames as in flight.
  CommitPlanner commits_ ABSL_GUARDED_BY(mu_){contents_, rounds_};
  SyncTracker syncs_ ABSL_GUARDED_BY(mu_);
  SyncedAppends appends_ ABSL_GUARDED_BY(mu_){contents_};
  WriteErrors errors_ ABSL_GUARDED_BY(mu_);
  FileReferences references_ ABSL_GUARDED_BY(mu_);
  // Each of these needs a commit, even one without writes.
  bool must_end_intent_ ABSL_GUARDED_BY(mu_) = false;  // Only readers are left.
  bool is_telling_written_ ABSL_GUARDED_BY(mu_) = false;
  bool must_report_loss_ ABSL_GUARDED_BY(mu_) = false;   // The trash keeps an incomplete file.
  uint64_t last_mapped_write_ ABSL_GUARDED_BY(mu_) = 0;  // As numbered by `rounds_`.
  uint64_t last_unawaited_write_ ABSL_GUARDED_BY(mu_) = 0;
  bool marks_with_next_commit_ ABSL_GUARDED_BY(mu_) = false;
  Status last_loss_ ABSL_GUARDED_BY(mu_);
  bool has_lost_unlinked_ ABSL_GUARDED_BY(mu_) = false;  // That is reported once.

  bool is_journal_ ABSL_GUARDED_BY(mu_) = false;
  bool timer_armed_ ABSL_GUARDED_BY(mu_) = false;
  int waiters_ ABSL_GUARDED_BY(mu_) = 0;  // Number of callers in AwaitProgress.
  // These wait in StoreForSync and call Advance() next, so the last reply need not wake the pool.
  int advancing_waiters_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace cairn::client
