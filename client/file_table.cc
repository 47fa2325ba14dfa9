#include "client/file_table.h"

#include <algorithm>
#include <utility>

#include "namespace/runs.h"

namespace cairn::client {

namespace {

uint64_t AllocatedBytesOf(const v1::EntryResponse& entry) {
  return entry.has_file() ? AllocatedBytes(entry.file(), entry.attributes().size()) : 0;
}

}  // namespace

FileTable::FileTable(const WriteContext& write, const ReadContext& read, Session* session,
                     MetadataCache* leases, UnsyncedFiles* unsynced, const CacheLimits& limits)
    : context_{write, read, [this](FileState& file) { OnMaybeIdle(file); }},
      session_(session),
      leases_(leases),
      unsynced_(unsynced),
      limits_(limits),
      page_versions_(limits.page_versions) {}

Result<FileStatePtr> FileTable::Acquire(const v1::EntryResponse& entry, SessionId session) {
  const InodeId inode(entry.attributes().inode());
  absl::MutexLock lock(&mu_);
  const auto closed = closed_.find(inode);
  if (closed != closed_.end() && closed->second.session == session &&
      closed->second.version > entry.attributes().version()) {
    return Fail(ErrorCode::kBusy, "inode {} has changed since the metaserver replied", inode);
  }
  FileStatePtr file = FindLocked(inode);
  // The state from a lost session stays with its handles, where it returns EIO.
  const bool is_new = file == nullptr || file->session() != session;
  // A late reply from a lost session must not displace the state of the current one.
  if (is_new && file != nullptr) RETURN_IF_ERROR(session_->CheckAlive(session, inode));
  const bool was_closed = file == nullptr || (is_new && idle_.contains(inode));
  // No sync finds the displaced state here any more, so its chunks go to the new one in Restore.
  if (is_new && file != nullptr) unsynced_->Track(file->writer());
  if (is_new) file = std::make_shared<FileState>(context_, inode, session);
  file->writer().Learn(entry);
  if (file->writer().chunk_size() == 0) {
    return Fail(ErrorCode::kCorruption, "the reply for inode {} has no valid file map", inode);
  }
  MakeActive(inode);
  if (is_new) {
    active_[inode] = file;
    Restore(*file);
    session_->opens().Retain(inode);
  }
  // The loss may have been found after the close, or the record of the close may be gone.
  if (const Status lost = was_closed ? session_->losses().UntoldErrorOf(inode) : OkStatus();
      !lost.ok()) {
    file->writer().RecordError(lost);
  }
  file->writer().AddHandle();
  return file;
}

void FileTable::Restore(FileState& file) {
  file.pages()->OnOpen(page_versions_.Take(file.session(), file.id()));
  const bool was_unsynced = unsynced_->HandOver(file.writer());
  const auto closed = closed_.find(file.id());
  if (closed == closed_.end()) {
    // This mount may have written any chunk long ago, so the next fsync covers them all.
    UnsyncedChunks all;
    all.AddUnknown(file.writer().CommittedChunks());
    return file.writer().InheritUnsynced(all);
  }
  const ClosedFile& state = closed->second;
  // Own writes that UnsyncedFiles no longer lists have been synced since the close.
  if (!was_unsynced) file.writer().InheritUnsynced(state.unsynced.WithoutOwnWrites());
  if (!state.unreported_error.ok()) file.writer().RecordError(state.unreported_error);
  ForgetClosed(file.id());
}

FileStatePtr FileTable::Reopen(InodeId inode, SessionId session, int flags) {
  absl::MutexLock lock(&mu_);
  FileStatePtr file = FindLocked(inode);
  if (file == nullptr || file->session() != session) return nullptr;
  if (!file->writer().tokens().Cover(flags)) return nullptr;
  MakeActive(inode);
  file->writer().AddHandle();
  return file;
}

FileStatePtr FileTable::MakeDetached(const v1::SavedFile& saved) const {
  const InodeId inode(saved.entry().attributes().inode());
  const auto file = std::make_shared<FileState>(context_, inode, kBeforeCrash);
  file->writer().Learn(saved.entry());
  file->set_was_written_at_crash(saved.is_intent_active() || saved.owes_event());
  v1::SavedFile ended = saved;
  ended.clear_is_intent_active();
  ended.clear_owes_event();
  ended.clear_marks_with_next_commit();
  file->writer().Restore(ended);
  return file;
}

FileStatePtr FileTable::Find(InodeId inode) const {
  absl::MutexLock lock(&mu_);
  return FindLocked(inode);
}

FileStatePtr FileTable::FindLocked(InodeId inode) const {
  if (const auto active = active_.find(inode); active != active_.end()) return active->second;
  const auto idle = idle_.find(inode);
  return idle == idle_.end() ? nullptr : idle->second.file;
}

std::vector<FileStatePtr> FileTable::All() const {
  absl::MutexLock lock(&mu_);
  std::vector<FileStatePtr> all;
  all.reserve(active_.size() + idle_.size());
  for (const auto& [inode, file] : active_) all.push_back(file);
  for (const auto& [inode, idle] : idle_) all.push_back(idle.file);
  return all;
}

std::vector<FileStatePtr> FileTable::Active() const {
  absl::MutexLock lock(&mu_);
  std::vector<FileStatePtr> active;
  active.reserve(active_.size());
  for (const auto& [inode, file] : active_) active.push_back(file);
  return active;
}

std::vector<InodeId> FileTable::OpenForWriting(size_t most) const {
  std::vector<InodeId> writable;
  for (const FileStatePtr& file : Active()) {
    if (writable.size() == most) break;
    if (file->writer().HasWritableHandles()) writable.push_back(file->id());
  }
  return writable;
}

std::vector<std::shared_ptr<FileWriter>> FileTable::Dirty() const {
  absl::MutexLock lock(&mu_);
  std::vector<std::shared_ptr<FileWriter>> dirty;
  for (const auto& [inode, file] : active_) {
    if (!file->writer().IsClean()) dirty.push_back(file->writer().Shared());
  }
  return dirty;
}

// Handles are added only under the table's lock, so a file that is found without any stays so.
void FileTable::OnMaybeIdle(FileState& file) {
  const InodeId inode = file.id();
  absl::ReleasableMutexLock lock(&mu_);
  const bool is_current = FindLocked(inode).get() == &file;
  if (file.closed_ || (is_current && idle_.contains(inode))) return;
  std::optional<FileWriter::IdleState> state = file.writer().StateIfIdle();
  if (!state) return;
  file.reader().Invalidate();
  unsynced_->Track(file.writer());
  if (!is_current) {  // The file was opened again under another session.
    file.closed_ = true;
    if (state->unreported_error.ok()) return;
    MakeActive(inode);  // IsSettled does not look for unreported errors in idle files.
    PassErrorOn(inode, state->unreported_error);
    const FileStatePtr current = FindLocked(inode);
    lock.Release();
    if (current != nullptr) OnMaybeIdle(*current);
  } else if (MayStayOpen(inode, *state)) {
    MakeIdle(inode);
    if (idle_.size() <= limits_.idle_files) return;
    const InodeId oldest = idle_order_.front();
    lock.Release();
    CloseIfIdle(oldest);
  } else {
    const IntentState intent = state->intent;
    MakeClosed(file, *std::move(state));
    lock.Release();
    session_->Release(file.session(), inode, intent);
  }
}

bool FileTable::MayStayOpen(InodeId inode, const FileWriter::IdleState& state) const {
  return leases_->MayRead(inode) && state.intent == IntentState::kNone &&
         state.unreported_error.ok() && state.attributes.links() > 0 &&
         !session_->opens().IsUnreported(inode) && !session_->opens().MustEndIntent(inode);
}

bool FileTable::CloseIfIdle(InodeId inode, bool by_caller) {
  FileStatePtr file;
  {
    absl::MutexLock lock(&mu_);
    const auto idle = idle_.find(inode);
    if (idle == idle_.end()) return false;
    file = idle->second.file;
    std::optional<FileWriter::IdleState> state = file->writer().StateIfIdle();
    if (!state || (by_caller && !session_->opens().CloseAlone(inode))) return false;
    MakeActive(inode);
    MakeClosed(*file, *std::move(state));
  }
  session_->Release(file->session(), inode);
  return true;
}

void FileTable::CloseIdleWithoutLease() {
  std::vector<InodeId> inodes;
  {
    absl::MutexLock lock(&mu_);
    for (const InodeId inode : idle_order_) {
      const bool has_name = idle_.at(inode).file->writer().CommittedAttributes().links() > 0;
      if (!has_name || !leases_->MayRead(inode)) inodes.push_back(inode);
    }
  }
  for (const InodeId inode : inodes) CloseIfIdle(inode);
}

void FileTable::MakeActive(InodeId inode) {
  const auto idle = idle_.find(inode);
  if (idle == idle_.end()) return;
  idle_order_.erase(idle->second.position);
  active_[inode] = std::move(idle->second.file);
  idle_.erase(idle);
  session_->opens().SetIdleCount(idle_.size());
}

void FileTable::MakeIdle(InodeId inode) {
  idle_[inode] = {std::move(active_.extract(inode).mapped()),
                  idle_order_.insert(idle_order_.end(), inode)};
  session_->opens().SetIdleCount(idle_.size());
}

void FileTable::MakeClosed(FileState& file, FileWriter::IdleState state) {
  const InodeId inode = file.id();
  file.closed_ = true;
  if (state.attributes.links() > 0) {
    ForgetClosed(inode);
    if (!state.unreported_error.ok()) ++closed_with_error_;
    if (file.session() == session_->Current()) {
      page_versions_.Put(file.session(), inode, file.pages()->version());
    }
    closed_[inode] = {.version = state.attributes.version(),
                      .attributes = state.attributes.SerializeAsString(),
                      .unsynced = std::move(state.unsynced),
                      .unreported_error = std::move(state.unreported_error),
                      .session = file.session(),
                      .position = closed_order_.insert(closed_order_.end(), inode)};
    if (closed_.size() > limits_.closed_files) ForgetClosed(closed_order_.front());
  } else {
    leases_->Removed(inode);
  }
  active_.erase(inode);
}

void FileTable::OnUnlinked(InodeId inode) {
  if (inode == InodeId()) return;
  const FileStatePtr file = Find(inode);
  if (file != nullptr) file->writer().OnUnlinked();
  unsynced_->OnUnlinked(inode, file == nullptr ? nullptr : &file->writer());
  session_->losses().OnRemoved(inode);
}

void FileTable::OnEmptied(InodeId inode) {
  (void)TakeUnreportedError(inode).ok();
  session_->losses().OnToldToProgram(inode);
  absl::MutexLock lock(&mu_);
  const FileStatePtr file = FindLocked(inode);
  file == nullptr ? unsynced_->Forget(inode) : void(file->writer().TakeUnreportedError().ok());
}

void FileTable::OnRemoved(InodeId inode) {
  absl::MutexLock lock(&mu_);
  page_versions_.Take(SessionId(), inode);
  ForgetClosed(inode);
}

void FileTable::ForgetClosed(InodeId inode) {
  const auto closed = closed_.find(inode);
  if (closed == closed_.end()) return;
  if (!closed->second.unreported_error.ok()) --closed_with_error_;
  closed_order_.erase(closed->second.position);
  closed_.erase(closed);
}

void FileTable::PassErrorOn(InodeId inode, const Status& error) {
  if (const FileStatePtr file = FindLocked(inode)) return file->writer().RecordError(error);
  const auto closed = closed_.find(inode);
  if (closed == closed_.end() || !closed->second.unreported_error.ok()) return;
  closed->second.unreported_error = error;
  ++closed_with_error_;
}

Status FileTable::TakeUnreportedError(InodeId inode) {
  absl::MutexLock lock(&mu_);
  if (const auto active = active_.find(inode); active != active_.end()) {
    return active->second->writer().TakeUnreportedError();
  }
  const auto closed = closed_.find(inode);
  Status untold = session_->losses().UntoldErrorOf(inode);
  session_->losses().OnToldToProgram(inode);
  if (closed == closed_.end() || closed->second.unreported_error.ok()) return untold;
  --closed_with_error_;
  return std::exchange(closed->second.unreported_error, OkStatus());
}

// A loss is recorded before its file becomes clean, so the order of the checks misses none.
bool FileTable::IsSettled() const {
  absl::MutexLock lock(&mu_);
  const auto settled = [](const auto& entry) {
    const FileWriter& writer = entry.second->writer();
    return writer.IsClean() && !writer.HasUnreportedError();
  };
  return closed_with_error_ == 0 && std::all_of(active_.begin(), active_.end(), settled) &&
         !session_->losses().HasUntold();
}

FileWriter::Reconciled FileTable::Reconcile(v1::EntryResponse& entry) const {
  const InodeId inode(entry.attributes().inode());
  absl::MutexLock lock(&mu_);
  const SessionId session = session_->Current();  // What a lost session knew may never have been.
  const FileStatePtr file = FindLocked(inode);
  if (file != nullptr && file->session() == session) return file->writer().Reconcile(entry);
  const auto closed = closed_.find(inode);
  if (closed != closed_.end() && closed->second.session == session &&
      closed->second.version > entry.attributes().version()) {
    entry.mutable_attributes()->ParseFromString(closed->second.attributes);
  }
  return {AllocatedBytesOf(entry), true};
}

}  // namespace cairn::client
