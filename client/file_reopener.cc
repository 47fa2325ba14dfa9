#include "client/file_reopener.h"

#include <fcntl.h>

#include <algorithm>
#include <chrono>
#include <tuple>

#include "common/await.h"
#include "common/logging.h"
#include "common/printable.h"

namespace cairn::client {

namespace {

// A host that wakes up needs some seconds for its network.
constexpr Duration kWakeUpWait = std::chrono::seconds(5);
constexpr Duration kBackgroundReopenTimeout = std::chrono::seconds(2);

Status CannotReturn(std::string_view reason) {
  return Status(ErrorCode::kIoError, std::string(reason));
}

bool MayWrite(const OpenFile& file) {
  return (file.flags & O_ACCMODE) != O_RDONLY;
}

// The file is gone, or its mode or the mount's export forbids the open now.
bool IsFinalRefusal(ErrorCode code) {
  return code == ErrorCode::kStaleHandle || code == ErrorCode::kNotFound ||
         code == ErrorCode::kAccessDenied || code == ErrorCode::kPermission ||
         code == ErrorCode::kReadOnly;
}

Status CheckSameFile(FileHandle& lost, BootTime heard, FileHandle& reopened) {
  if (!reopened.file().IsSameFileAs(lost.file()))
    return CannotReturn("its inode number now belongs to another file");
  const bool may_overwrite = MayWrite(lost) && (lost.flags & O_APPEND) == 0;
  if (may_overwrite && reopened.file().IsWrittenSince(lost.file(), heard)) {
    return CannotReturn("it could overwrite newer writes from other mounts");
  }
  return OkStatus();
}

Status OnlyIfTransient(const Status& status) {
  return IsTransient(status.code()) ? status : OkStatus();
}

}  // namespace

// ---- Descriptors ----

void FileReopener::Add(const Identity& opener, const OpenFilePtr& file) {
  Descriptor descriptor{file->session, {opener.uid, opener.gid, opener.groups}, file};
  absl::MutexLock lock(&mu_);
  descriptors_.insert_or_assign({file->inode, file.get()}, std::move(descriptor));
}

// A session that is lost during the recovery is not known to have had locks.
void FileReopener::AddRecovered(const Identity& opener, const OpenFilePtr& file, bool is_refused) {
  has_lost_session_ = true;
  absl::MutexLock lock(&mu_);
  is_refused |= std::ranges::count(lost_sessions_, file->session, &LostSession::id) > 0;
  lost_before_recovery_ = std::ssize(lost_sessions_);
  descriptors_[{file->inode, file.get()}] = {file->session, opener, file, is_refused};
}

std::pair<OpenFilePtr, bool> FileReopener::Inspect(const OpenFilePtr& file) const {
  absl::MutexLock lock(&mu_);
  const auto found = descriptors_.find({file->inode, file.get()});
  if (found == descriptors_.end()) return {file, false};
  return {found->second.newest, found->second.refused};
}

std::vector<uint64_t> FileReopener::ListReadWriteOfLostSessions(InodeId inode,
                                                                bool only_refused) const {
  std::vector<uint64_t> numbers;
  absl::MutexLock lock(&mu_);
  for (auto at = descriptors_.lower_bound({inode, nullptr}); at != descriptors_.end(); ++at) {
    const auto& [key, descriptor] = *at;
    if (key.first != inode) break;
    if ((descriptor.newest->flags & O_ACCMODE) != O_RDWR) continue;
    if (only_refused ? descriptor.refused : descriptor.newest->session != mount_.session.Current())
      numbers.push_back(key.second->number);
  }
  return numbers;
}

std::vector<uint64_t> FileReopener::ListRefusedReadWrite(InodeId inode) {
  if (!has_lost_session_) return {};
  if (ListReadWriteOfLostSessions(inode, /*only_refused=*/false).empty()) return {};
  std::ignore = ReopenFile(inode, mount_.options.timeout);
  return ListReadWriteOfLostSessions(inode, /*only_refused=*/true);
}

OpenFilePtr FileReopener::Remove(const OpenFilePtr& file) {
  absl::MutexLock lock(&mu_);
  const auto removed = descriptors_.extract({file->inode, file.get()});
  return removed.empty() ? file : removed.mapped().newest;
}

OpenFilePtr FileReopener::Newest(const OpenFilePtr& file) const {
  absl::MutexLock lock(&mu_);
  const auto found = descriptors_.find({file->inode, file.get()});
  return found == descriptors_.end() ? file : found->second.newest;
}

bool FileReopener::IsReopening(InodeId inode) const {
  absl::MutexLock lock(&mu_);
  return reopening_.contains(inode);
}

// A write that is buffered under a session that has ended unnoticed would be lost.
SessionId FileReopener::ConfirmedSession() {
  return mount_.session.CurrentAfterSilence(std::min(kWakeUpWait, mount_.options.timeout));
}

Result<OpenFilePtr> FileReopener::Resolve(const OpenFilePtr& file) {
  const SessionId current = ConfirmedSession();
  if (file->session == current) return file;
  OpenFilePtr newest = Newest(file);
  if (newest->session == current && !IsReopening(file->inode)) return newest;
  RETURN_IF_ERROR(OnlyIfTransient(ReopenFile(file->inode, mount_.options.timeout)));
  return Newest(file);
}

bool FileReopener::MayRepeat(FileHandle& handle, uint64_t writes_before) const {
  return handle.session != mount_.session.Current() &&
         handle.writer().WriteCount() == writes_before && !handle.HasLostWrites();
}

Status FileReopener::BeforeGetAttributes(InodeId inode) {
  const FileStatePtr file = mount_.files.Find(inode);
  if (file == nullptr || file->session() == ConfirmedSession()) return OkStatus();
  return OnlyIfTransient(ReopenFile(inode, mount_.options.timeout));
}

// ---- Lost sessions ----

void FileReopener::BeforeSessionLoss(SessionId session) {
  has_lost_session_ = true;
  absl::MutexLock lock(&mu_);
  if (std::ranges::find(lost_sessions_, session, &LostSession::id) != lost_sessions_.end()) return;
  const std::vector<InodeId> locked = locks_.LockedFiles(session);
  lost_sessions_.push_back({session,
                            mount_.session.LastHeard(),
                            mount_.session.IsSilent(),
                            {locked.begin(), locked.end()}});
}

// No call may come for a file that is only mapped. Nobody would recall its pages, and it would be
// deleted with its last name.
void FileReopener::AfterSessionLoss() {
  pool_.Submit([this] { ReopenAll(); });
}

void FileReopener::Stop() {
  stopped_ = true;
  pool_.Stop();
}

FileReopener::History FileReopener::HistoryOf(SessionId first_session, InodeId inode) const {
  absl::MutexLock lock(&mu_);
  History history;
  auto session = std::ranges::find(lost_sessions_, first_session, &LostSession::id);
  if (first_session == kBeforeCrash) session = lost_sessions_.begin() + lost_before_recovery_;
  for (; session != lost_sessions_.end(); ++session) {
    history.sessions.push_back(session->id);
    history.was_evicted |= !session->was_silent;
    history.had_any_lock |= !session->locked.empty();
    history.had_lock_of_file |= session->locked.contains(inode);
  }
  return history;
}

BootTime FileReopener::LastHeardOf(SessionId lost) const {
  absl::MutexLock lock(&mu_);
  const auto session = std::ranges::find(lost_sessions_, lost, &LostSession::id);
  return session == lost_sessions_.end() ? BootTime{} : session->heard;
}

Status FileReopener::CheckNothingLost(const OpenFilePtr& file) const {
  for (const SessionId session : HistoryOf(file->session, file->inode).sessions) {
    if (mount_.metadata.delegation().HasLostChanges(session)) {
      return Status(ErrorCode::kIoError, "changes were lost with its session");
    }
  }
  return OkStatus();
}

Status FileReopener::CheckJobNotAbandoned(const OpenFilePtr& handle) const {
  const bool is_abandoned = MayWrite(*handle) && handle->session != mount_.session.Current() &&
                            FileHandle::Of(handle).file().WasBeingWritten() &&
                            mount_.session.names().IsJob(handle->inode);
  return is_abandoned ? CannotReturn("the unfinished job has become a dead letter") : OkStatus();
}

Status FileReopener::CheckMayReturn(const Descriptor& descriptor) const {
  FileHandle& handle = FileHandle::Of(descriptor.newest);
  if (stopped_) return CannotReturn("the mount has shut down");
  const History history = HistoryOf(descriptor.first_session, handle.inode);
  if (history.was_evicted)
    return CannotReturn("the mount was evicted while it was still responsive");
  if (history.had_lock_of_file) return CannotReturn("a lock on the file was lost");
  // A loss is recorded before its file becomes clean, so this order misses none.
  if (handle.writer().HasVolatileWrites() || handle.HasLostWrites()) {
    return CannotReturn("writes to the file were lost");
  }
  if (MayWrite(handle) && history.had_any_lock) {
    return CannotReturn("a lock that may have protected the file was lost");
  }
  RETURN_IF_ERROR(CheckJobNotAbandoned(descriptor.newest));
  Delegation& delegation = mount_.metadata.delegation();
  for (const SessionId session : history.sessions) {
    if (delegation.HasLostChangesOf(session, handle.inode)) {
      return CannotReturn("changes to the file were lost");
    }
    if (MayWrite(handle) && delegation.HasLostChanges(session)) {
      return CannotReturn("changes that its writes may depend on were lost");
    }
  }
  return OkStatus();
}

// ---- Reopening ----

Status FileReopener::ReopenFile(InodeId inode, Duration timeout) {
  ASSIGN_OR_RETURN(std::vector<Attempt> attempts, BeginAttempts(inode, Deadline::After(timeout)));
  if (attempts.empty()) return OkStatus();
  Status status;
  for (Attempt& attempt : attempts) {
    if (status.ok()) status = Try(attempt, timeout);
  }
  EndAttempts(inode, attempts, /*decided=*/status.ok());
  return status;
}

Result<std::vector<FileReopener::Attempt>> FileReopener::BeginAttempts(InodeId inode,
                                                                       Deadline deadline) {
  absl::MutexLock lock(&mu_);
  const auto alone = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return !reopening_.contains(inode); };
  if (!AwaitUntil(mu_, alone, deadline)) {
    return Fail(ErrorCode::kDeadlineExceeded, "timed out reopening inode {}", inode);
  }
  const SessionId current = mount_.session.Current();
  std::vector<Attempt> attempts;
  for (auto at = descriptors_.lower_bound({inode, nullptr}); at != descriptors_.end(); ++at) {
    const auto& [key, descriptor] = *at;
    if (key.first != inode) break;
    if (descriptor.refused || descriptor.newest->session == current) continue;
    attempts.push_back({key, descriptor});
  }
  if (!attempts.empty()) reopening_.insert(inode);
  return attempts;
}

Status FileReopener::Try(Attempt& attempt, Duration timeout) {
  const Descriptor& descriptor = attempt.descriptor;
  attempt.refusal = CheckMayReturn(descriptor);
  if (!attempt.refusal.ok()) return OkStatus();
  FileHandle& lost = FileHandle::Of(descriptor.newest);
  const Deadline deadline = Deadline::After(timeout);
  RETURN_IF_ERROR(mount_.session.Ensure(deadline));
  const int flags = lost.flags & ~(O_CREAT | O_EXCL | O_TRUNC | O_TMPFILE);
  const auto opened = operations_.OpenForMount(descriptor.opener, lost.inode, flags, deadline);
  if (!opened) {
    attempt.refusal = opened.error();
    return IsFinalRefusal(opened.error().code()) ? OkStatus() : opened.error();
  }
  attempt.reopened = opened->file;
  FileHandle& reopened = FileHandle::Of(attempt.reopened);
  const BootTime heard = LastHeardOf(lost.session);
  attempt.refusal = CheckMayReturn(descriptor);  // Another session may have ended meanwhile.
  if (attempt.refusal.ok()) attempt.refusal = CheckSameFile(lost, heard, reopened);
  if (attempt.refusal.ok()) reopened.file().TakeOver(lost.file(), heard, flags);
  // The lost state has left the FileTable even after a refusal, so nobody else would drop them.
  reopened.file().DropPagesOf(lost.file(), heard);
  return OkStatus();
}

void FileReopener::EndAttempts(InodeId inode, const std::vector<Attempt>& attempts, bool decided) {
  std::vector<OpenFilePtr> unused;
  Status refusal;
  {
    absl::MutexLock lock(&mu_);
    for (const Attempt& attempt : attempts) {
      OpenFilePtr spare = attempt.reopened;
      const auto found = descriptors_.find(attempt.key);
      const bool is_open =
          found != descriptors_.end() && found->second.newest == attempt.descriptor.newest;
      if (decided && is_open && attempt.refusal.ok()) {
        std::swap(found->second.newest, spare);
      } else if (decided && is_open) {
        found->second.refused = true;
        refusal = attempt.refusal;
      }
      if (spare != nullptr) unused.push_back(std::move(spare));
    }
  }
  // The lost state hands its unsynced chunks on once more as it closes. An fsync that came before
  // that would report one loss twice.
  for (const OpenFilePtr& handle : unused) operations_.Release(FileHandle::Of(handle));
  {
    absl::MutexLock lock(&mu_);
    reopening_.erase(inode);
  }
  if (!refusal.ok()) {
    LOG_WARN("open file returns EIO until it is closed path=\"{}\" inode={} cause=\"{}\"",
             Printable(mount_.session.names().PathOf(inode)), inode, refusal.message());
  }
}

void FileReopener::ReopenAll() {
  std::vector<InodeId> inodes;
  {
    absl::MutexLock lock(&mu_);
    for (const auto& [key, descriptor] : descriptors_) {
      if (inodes.empty() || inodes.back() != key.first) inodes.push_back(key.first);
    }
  }
  bool must_repeat = false;
  for (const InodeId inode : inodes) {
    if (stopped_) return;
    const Status status = ReopenFile(inode, kBackgroundReopenTimeout);
    must_repeat |= IsTransient(status.code());
    if (!status.ok() && mount_.session.Current() == SessionId()) break;
  }
  if (must_repeat) pool_.RunAfter(kBackgroundReopenTimeout, [this] { ReopenAll(); });
}

}  // namespace cairn::client
