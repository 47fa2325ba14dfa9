// The part of FileWriter that knows the file: its lost writes, its handles and its attributes.
#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "client/write/file_writer.h"
#include "common/cluster_version.h"
#include "common/logging.h"

namespace cairn::client {

namespace {

constexpr Duration kLookAtLastCommit = std::chrono::milliseconds(10);

LossCause CauseOfLoss(const ChunkFile& file, MetadataClient& metadata, const Status& error) {
  if (error.code() == ErrorCode::kNoSpace) return v1::MountLoss::CAUSE_NO_SPACE;
  const bool alive = metadata.session().Current() == file.session();
  return alive ? v1::MountLoss::CAUSE_REFUSED : v1::MountLoss::CAUSE_SESSION_LOST;
}

}  // namespace

// ---- Lost writes ----

WriteErrors::Cursor FileWriter::ErrorCursorForNewHandle() const {
  absl::MutexLock lock(&mu_);
  return errors_.CursorForNewHandle();
}

Status FileWriter::TakeError(WriteErrors::Cursor& cursor) {
  absl::MutexLock lock(&mu_);
  Status error = errors_.Take(cursor);
  if (!error.ok()) losses().OnToldToProgram(id());
  return error;
}

Status FileWriter::ShowError(const WriteErrors::Cursor& taken, WriteErrors::Cursor& shown) {
  const bool is_session_lost = session() != context_.metadata->session().Current();
  absl::MutexLock lock(&mu_);
  shown = std::max(shown, taken);
  // Shells, children and exit(3) ignore it, and after a resume nothing else would stop a rename or
  // an fsync.
  if (is_session_lost) return errors_.Peek(taken);
  Status error = errors_.Take(shown);
  if (!error.ok()) losses().OnToldToProgram(id());
  return error;
}

bool FileWriter::HasErrorSince(WriteErrors::Cursor cursor) const {
  absl::MutexLock lock(&mu_);
  return errors_.count() != cursor;
}

Status FileWriter::TakeUnreportedError() {
  absl::MutexLock lock(&mu_);
  return errors_.TakeUnreported();
}

Status FileWriter::FlushAndTakeError() {
  WriteErrors::Cursor cursor = 0;
  {
    absl::MutexLock lock(&mu_);
    cursor = errors_.CursorForNewHandle();
    (void)errors_.TakeUnreported();  // The cursor reports it, so the next handle must not.
  }
  Status flushed = Flush();
  RETURN_IF_ERROR(TakeError(cursor));
  return flushed;
}

QuotaNeed FileWriter::QuotaNeedOf(ByteRange bytes) const {
  absl::MutexLock lock(&mu_);
  return charges_.NeedOf(bytes);
}

void FileWriter::RecordError(const Status& error) {
  absl::MutexLock lock(&mu_);
  errors_.Record(error);
}

// Another mount may rewrite the file before this one has a session again.
void FileWriter::LogLoss(LossCause cause, const Status& error) {
  appends_.Forget();
  last_loss_ = error;
  if (references_.unlinked()) return;
  v1::LossMark mark;
  mark.set_generation(contents_.map().generation());
  mark.set_token(tokens().For(TokenUse::kWrite));
  if (contents_.committed_chunks().empty())
    *mark.mutable_change_time() = contents_.attributes().change_time();
  losses().RecordWrite(id(), cause, error, mark,
                       {contents_.attributes().uid(), tokens().Writer().uid()});
}

void FileWriter::OnBufferDropped(LossCause cause, const Status& error) {
  absl::MutexLock lock(&mu_);
  LogLoss(cause, error);
}

void FileWriter::OnPageRefused(const Status& cause) {
  absl::MutexLock lock(&mu_);
  LogLoss(CauseOfLoss(*this, *context_.metadata, cause), cause);
}

// A commit marks the file before its close can announce it as complete.
void FileWriter::RecordLoss(const Status& cause) {
  context_.kernel->OnWriteFailed(owner_.kernel_pages());
  const bool has_marks = context_.metadata->session().cluster_version() >= kDeletionsClusterVersion;
  marks_with_next_commit_ = has_marks;
  if (references_.unlinked() && !std::exchange(has_lost_unlinked_, true) && has_marks) {
    must_report_loss_ = true;
    context_.pool->Submit([self = Shared()] { self->Advance(); });
  }
  if (abandoned()) return;
  errors_.Record(cause);
  LogLoss(CauseOfLoss(*this, *context_.metadata, cause), cause);
}

void FileWriter::RecordPowerLoss(const Status& cause) {
  LOG_ERROR("acknowledged data may be lost inode={} cause=\"{}\"", id(), cause);
  context_.kernel->OnWriteFailed(owner_.kernel_pages());
  errors_.Record(cause);
  LogLoss(v1::MountLoss::CAUSE_POWER_LOST, cause);
}

void FileWriter::NoteFailedWrite(uint64_t end) {
  const Session& current = context_.metadata->session();
  const bool can_report =
      current.cluster_version() >= kSharedHostsClusterVersion && current.Current() == session();
  can_report ? intent_.OnWriteFailed(end) : intent_.Taint();
}

bool FileWriter::MustReportFailedWrites() const {
  return intent_.failed_end() && !references_.has_writers();
}

void FileWriter::OnTruncated() {
  absl::MutexLock lock(&mu_);
  intent_.OnTruncated();
}

void FileWriter::OnEmptied() {
  absl::MutexLock lock(&mu_);
  intent_.OnTruncated();
  syncs_.ForgetOwnWrites();
  marks_with_next_commit_ = false;
  last_loss_ = OkStatus();
}

Status FileWriter::LastLoss() const {
  absl::MutexLock lock(&mu_);
  return last_loss_;
}

// ---- Handles ----

void FileWriter::AddHandle() {
  absl::MutexLock lock(&mu_);
  references_.AddHandle();
  set_abandoned(false);
}

void FileWriter::OnCreated(bool committed) {
  absl::MutexLock lock(&mu_);
  committed ? intent_.BeginWithNewFile() : intent_.Begin();
}

void FileWriter::SetDirectory(InodeId directory) {
  absl::MutexLock lock(&mu_);
  charges_.set_directory(directory);
}

InodeId FileWriter::Directory() const {
  absl::MutexLock lock(&mu_);
  return charges_.directory();
}

void FileWriter::InheritTaintedIntent() {
  absl::MutexLock lock(&mu_);
  intent_.Begin();
  intent_.Taint();
}

void FileWriter::InheritUnsynced(const UnsyncedChunks& chunks) {
  absl::MutexLock lock(&mu_);
  syncs_.AddAll(chunks);
}

bool FileWriter::OnClose(bool may_end_intent) {
  absl::MutexLock lock(&mu_);
  references_.OnClose(may_end_intent);
  return contents_.FitsInline();
}

void FileWriter::BeforeNewName() {
  {
    absl::MutexLock lock(&mu_);
    if (!references_.owes_event() || intent_.state() != IntentState::kNone) return;
    references_.AddHandle();  // The last close must not overtake the request.
  }
  BeginIntentToTell();
}

void FileWriter::RemoveHandle() {
  absl::ReleasableMutexLock lock(&mu_);
  is_telling_written_ =
      references_.TakeOwedEvent() && (intent_.ending() || intent_.state() == IntentState::kNone);
  if (is_telling_written_) {
    lock.Release();
    return TellWritten();
  }
  references_.RemoveHandle();
  if (!references_.has_writers()) admission_.ForgetRestOfAppend();
  if (MustReportFailedWrites() || PromotionIsDue())
    context_.pool->Submit([self = Shared()] { self->Advance(); });
  if (references_.has_handles()) {
    must_end_intent_ = !references_.has_writers() && intent_.state() == IntentState::kActive;
    if (must_end_intent_) context_.pool->Submit([self = Shared()] { self->Advance(); });
    return;
  }
  set_abandoned(references_.IsAbandoned());
  lock.Release();
  owner_.OnMaybeIdle();
}

bool FileWriter::IsEndingIntent() const {
  absl::MutexLock lock(&mu_);
  if (!rounds_.IsCommitted(rounds_.newest())) return false;
  if (is_telling_written_ || MustReportFailedWrites()) return true;
  return !references_.has_writers() && intent_.state() == IntentState::kActive &&
         (!references_.has_handles() || must_end_intent_ || intent_.ending());
}

void FileWriter::MakeHandleReader() {
  {
    absl::MutexLock lock(&mu_);
    references_.AddReader();
  }
  RemoveHandle();
}

void FileWriter::RemoveReader() {
  {
    absl::MutexLock lock(&mu_);
    references_.RemoveReader();
    set_abandoned(references_.IsAbandoned());
  }
  owner_.OnMaybeIdle();
}

// The commit is nearly always still in the queue. Otherwise the end of another intent tells it.
void FileWriter::TellWritten() {
  if (context_.metadata->delegation().ConfirmClosed(id(), session())) return RemoveHandle();
  context_.pool->Submit([self = Shared()] { self->BeginIntentToTell(); });
}

void FileWriter::BeginIntentToTell() {
  {
    absl::MutexLock lock(&mu_);
    if (intent_.ending()) {
      return context_.pool->RunAfter(kLookAtLastCommit,
                                     [self = Shared()] { self->BeginIntentToTell(); });
    }
  }
  if (const Status begun = BeginIntent(); !begun.ok() && begun.code() != ErrorCode::kStaleHandle) {
    LOG_WARN("the change feed may miss a written event inode={} cause=\"{}\"", id(), begun);
  }
  RemoveHandle();
}

bool FileWriter::OwesWrittenEvent() const {
  absl::MutexLock lock(&mu_);
  return references_.owes_event() || intent_.state() != IntentState::kNone;
}

void FileWriter::InheritOwedEvent() {
  absl::MutexLock lock(&mu_);
  references_.InheritOwedEvent();
}

void FileWriter::OnUnlinked() {
  absl::MutexLock lock(&mu_);
  references_.OnUnlinked();
  charges_.set_directory(kNoDirectory);
  set_abandoned(references_.IsAbandoned());
}

bool FileWriter::IsUnlinked() const {
  absl::MutexLock lock(&mu_);
  return references_.unlinked();
}

uint64_t FileWriter::CurrentGeneration() const {
  absl::MutexLock lock(&mu_);
  return contents_.map().generation();
}

bool FileWriter::HasWritableHandles() const {
  absl::MutexLock lock(&mu_);
  return references_.has_writers();
}

bool FileWriter::HasHandles() const {
  absl::MutexLock lock(&mu_);
  return references_.has_handles();
}

std::optional<FileWriter::IdleState> FileWriter::StateIfIdle() const {
  absl::MutexLock lock(&mu_);
  // Closing the file would end the reservation of the chunk that a promotion writes (rule L5).
  if (references_.has_handles() || !rounds_.IsClean() || commits_.paused() || must_report_loss_ ||
      MustReportFailedWrites() || MustEndMove() || NextCommitPromotes()) {
    return std::nullopt;
  }
  return IdleState{contents_.attributes(), intent_.state(), syncs_.pending(), errors_.unreported()};
}

// ---- Replies of the metaserver ----

void FileWriter::Update(const v1::EntryResponse& entry, Origin origin) {
  const uint64_t known_version = contents_.attributes().version();
  const uint64_t known_size = contents_.attributes().size();
  const InodeTracker::Changes changes = inode_.Apply(entry, origin);
  // An entry from the cache does not say that it is leased.
  if (origin != Origin::kUnknown || entry.lease() != v1::LEASE_NONE) {
    inode_.ConfirmSize(entry.attributes());
  } else if (entry.attributes().size() > known_size && !context_.metadata->leases().MayRead(id())) {
    inode_.NoteUnconfirmedSize(known_size);
  }
  if (origin == Origin::kOwnChange) owner_.OnOwnChange(entry.attributes().version());
  if (changes.foreign_resize) owner_.OnForeignResize();
  if (changes.foreign_permissions) owner_.OnForeignRights();
  if (changes.foreign_write && rounds_.IsClean()) {
    inode_.NoteForeignWrite(context_.metadata->session().SilenceClockNow());
    if (origin != Origin::kOwnChange && !HasLeaseAt(known_version)) owner_.OnForeignWrite();
  }
  if (changes.applied && (entry.file().has_layers() || entry.file().write_era() > 0)) {
    tokens().NoteLayeredGeneration(entry.file().generation());
  }
  if (changes.invalidates_cache) owner_.OnContentsChanged(0, UINT64_MAX);
}

void FileWriter::Learn(const v1::EntryResponse& entry) {
  absl::MutexLock lock(&mu_);
  Update(entry);
}

void FileWriter::LearnOwnChange(const v1::EntryResponse& entry) {
  absl::MutexLock lock(&mu_);
  Update(entry, Origin::kOwnChange);
}

void FileWriter::Revalidate(const v1::EntryResponse& entry) {
  absl::MutexLock lock(&mu_);
  Update(entry, Origin::kLease);
}

void FileWriter::LearnAccessTime(uint64_t version, const v1::Time& time) {
  absl::MutexLock lock(&mu_);
  inode_.ApplyAccessTime(version, time);
}

FileWriter::Reconciled FileWriter::Reconcile(v1::EntryResponse& entry) {
  absl::MutexLock lock(&mu_);
  Update(entry);
  const bool is_current = inode_.Reconcile(*entry.mutable_attributes());
  commits_.Overlay(admission_.is_shared(), *entry.mutable_attributes());
  return {contents_.AllocatedBytes(), rounds_.IsClean() && is_current};
}

// ---- Queries ----

v1::Layout FileWriter::layout() const {
  absl::MutexLock lock(&mu_);
  return contents_.map().layout();
}

uint32_t FileWriter::chunk_size() const {
  absl::MutexLock lock(&mu_);
  return contents_.chunk_size();
}

v1::ChunkAddress FileWriter::AddressOf(uint32_t index) const {
  absl::MutexLock lock(&mu_);
  return contents_.AddressOf(index);
}

bool FileWriter::HasChunk(uint32_t index) const {
  absl::MutexLock lock(&mu_);
  return contents_.PresenceOf(index) == ChunkPresence::kStored;
}

bool FileWriter::NeedsReservation(uint64_t offset, uint64_t end) const {
  absl::MutexLock lock(&mu_);
  return IsUnreserved(offset, end);
}

uint64_t FileWriter::Size() const {
  absl::MutexLock lock(&mu_);
  return contents_.Size();
}

bool FileWriter::IsClean() const {
  absl::MutexLock lock(&mu_);
  return rounds_.IsClean();
}

bool FileWriter::HasVolatileWrites() const {
  absl::MutexLock lock(&mu_);
  return !rounds_.IsClean() && !appends_.IsDurable(rounds_.newest());
}

bool FileWriter::HasUnreportedError() const {
  absl::MutexLock lock(&mu_);
  return !errors_.unreported().ok();
}

bool FileWriter::HasInlineData() const {
  absl::MutexLock lock(&mu_);
  return contents_.HasInlineData();
}

bool FileWriter::HasSetId() const {
  absl::MutexLock lock(&mu_);
  return (contents_.attributes().mode() & (S_ISUID | S_ISGID)) != 0;
}

uint64_t FileWriter::BufferedBytes() const {
  absl::MutexLock lock(&mu_);
  return contents_.buffer().charge();
}

uint64_t FileWriter::WriteCount() const {
  absl::MutexLock lock(&mu_);
  return rounds_.newest();
}

IntentState FileWriter::intent_state() const {
  absl::MutexLock lock(&mu_);
  return intent_.state();
}

InodeTimes FileWriter::Times() const {
  absl::MutexLock lock(&mu_);
  return commits_.Times();
}

BootTime FileWriter::ForeignWriteSeen() const {
  absl::MutexLock lock(&mu_);
  return inode_.foreign_write_seen();
}

std::optional<uint64_t> FileWriter::UnconfirmedFrom() const {
  absl::MutexLock lock(&mu_);
  return inode_.UnconfirmedFrom();
}

uint64_t FileWriter::ContentsVersion() const {
  absl::MutexLock lock(&mu_);
  return inode_.ContentsVersion();
}

v1::Attributes FileWriter::CommittedAttributes() const {
  absl::MutexLock lock(&mu_);
  return contents_.attributes();
}

RunSet FileWriter::CommittedChunks() const {
  absl::MutexLock lock(&mu_);
  return contents_.committed_chunks();
}

std::optional<v1::Attributes> FileWriter::DirtyAttributes() const {
  absl::MutexLock lock(&mu_);
  if (rounds_.IsClean()) return std::nullopt;
  v1::Attributes attributes = contents_.attributes();
  commits_.Overlay(admission_.is_shared(), attributes);
  return attributes;
}

std::vector<ReadPiece> FileWriter::PlanRead(uint64_t offset, uint64_t length) {
  absl::MutexLock lock(&mu_);
  const uint64_t size = std::min(contents_.Size(), inode_.UnconfirmedFrom().value_or(UINT64_MAX));
  if (offset >= size) return {};
  return contents_.PlanRead(offset, offset + std::min(length, size - offset));
}

bool FileWriter::IsStored(uint64_t begin, uint64_t end) const {
  absl::MutexLock lock(&mu_);
  return contents_.PresenceOf(begin / contents_.chunk_size()) == ChunkPresence::kStored &&
         !contents_.buffer().Touches(begin, end);
}

KnownExtents FileWriter::ExtentsFrom(uint64_t offset) const {
  absl::MutexLock lock(&mu_);
  return contents_.ExtentsFrom(offset);
}

}  // namespace cairn::client
