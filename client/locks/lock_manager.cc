#include "client/locks/lock_manager.h"

#include <algorithm>
#include <utility>

#include "client/open_file.h"
#include "common/backoff.h"
#include "common/cancellation.h"
#include "common/logging.h"

namespace cairn::client {

namespace {

constexpr size_t kMaxEarlyDecisions = 1000;

v1::LockType TypeOf(FileLock::Type type) {
  switch (type) {
    case FileLock::Type::kNone:
      return v1::LOCK_NONE;
    case FileLock::Type::kShared:
      return v1::LOCK_SHARED;
    case FileLock::Type::kExclusive:
      return v1::LOCK_EXCLUSIVE;
  }
  return v1::LOCK_NONE;
}

LockOwner OwnerOf(const OpenFile& file, uint64_t owner, bool flock) {
  return {file.session, file.inode, owner, flock};
}

v1::LockRequest RequestOf(const LockOwner& owner, const FileLock& lock) {
  v1::LockRequest request;
  request.set_inode(owner.inode.value);
  request.set_owner(owner.owner);
  request.set_flock(owner.flock);
  request.set_type(TypeOf(lock.type));
  request.set_pid(lock.pid);
  request.set_first(lock.first);
  request.set_last(lock.last);
  return request;
}

Status SessionLost(SessionId session) {
  return Status::Error(ErrorCode::kIoError, "session {} and its locks were lost", session);
}

// The code is not kCancelled, which the kernel would take for the reply to its own interrupt.
Status MountEnds() {
  return Status(ErrorCode::kIoError, "the mount is shutting down");
}

}  // namespace

LockManager::Cancel::Cancel(RequestNumbers& numbers, const v1::RequestId& waiting)
    : number(numbers, *request.mutable_id()) {
  request.mutable_id()->set_session(waiting.session());
  request.set_waiting(waiting.sequence());
}

LockManager::LockManager(MetadataClient* metadata, Handles handles, Timing timing)
    : metadata_(metadata),
      background_metadata_(metadata->WithTimeout(timing.background_timeout)),
      handles_(std::move(handles)),
      timing_(timing),
      pool_("client-locks", 1) {}

LockManager::~LockManager() {
  EndWaits();
}

void LockManager::Set(const std::shared_ptr<OpenFile>& file, const FileLock& lock,
                      const Decided& decided) {
  const std::shared_ptr<OpenFile> handle = handles_.for_request(file);
  if (lock.type == FileLock::Type::kNone) {
    const LockOwner owner = OwnerOf(*handle, lock.owner, lock.flock);
    (void)decided(Release(*metadata_, owner, lock.first, lock.last));
    return;
  }
  const uint64_t ended = ReleasesEnded();
  Attempt attempt = Begin(*handle, lock);
  Status status = SendLock(attempt, lock);
  // The kernel reports the last close asynchronously, so the conflicting lock may belong to a file
  // that is already closed.
  if (status.code() == ErrorCode::kWouldBlock && AwaitReleases(ended)) {
    attempt = Begin(*handle, lock);
    status = SendLock(attempt, lock);
  }
  if (!decided(status) && status.ok()) UndoGrant(attempt);
}

LockManager::Attempt LockManager::Begin(const OpenFile& file, const FileLock& lock) {
  Attempt attempt;
  attempt.owner = OwnerOf(file, lock.owner, lock.flock);
  attempt.first = lock.first;
  attempt.last = lock.last;
  attempt.number =
      held_.Begin(attempt.owner, &file, Deadline::After(metadata_->timeout()), lock.pid);
  attempt.had_some = held_.MayHold(attempt.owner, lock.first, lock.last);
  return attempt;
}

Status LockManager::SendLock(const Attempt& attempt, const FileLock& lock) {
  v1::LockRequest request = RequestOf(attempt.owner, lock);
  Status status = internal::StatusOf(metadata_->Lock(request, attempt.owner.session));
  const bool may_be_granted = status.ok() || IsTransient(status.code());
  may_be_granted ? held_.EndGranted(attempt.owner, lock.first, lock.last)
                 : held_.EndRefused(attempt.owner);
  return status;
}

void LockManager::UndoGrant(const Attempt& attempt) {
  if (!held_.BeginTakingBack(attempt.owner, attempt.number, attempt.had_some)) return;
  const Status status = Release(background_metadata_, attempt.owner, attempt.first, attempt.last);
  EndRelease(attempt.owner);
  if (!IsTransient(status.code())) return;
  RetryLater([this, attempt] { UndoGrant(attempt); });
}

Result<FileLock> LockManager::Test(const std::shared_ptr<OpenFile>& file, const FileLock& lock) {
  const SessionId session = handles_.for_request(file)->session;
  if (metadata_->session().Current() != session) return Fail(SessionLost(session));
  v1::TestLockRequest request;
  request.set_session(session.value);
  request.set_inode(file->inode.value);
  request.set_type(TypeOf(lock.type));
  request.set_owner(lock.owner);
  request.set_first(lock.first);
  request.set_last(lock.last);
  const auto query = [&] {
    return metadata_->Query<v1::TestLockResponse>(v1::METADATA_TEST_LOCK, request);
  };
  const uint64_t ended = ReleasesEnded();
  ASSIGN_OR_RETURN(v1::TestLockResponse reply, query());
  // The conflicting lock may belong to a file that is already closed, as in Set().
  if (reply.type() != v1::LOCK_NONE && AwaitReleases(ended)) {
    ASSIGN_OR_RETURN(reply, query());
  }
  FileLock found = lock;
  if (reply.type() == v1::LOCK_NONE) {
    found.type = FileLock::Type::kNone;
    return found;
  }
  const bool exclusive = reply.type() == v1::LOCK_EXCLUSIVE;
  found.type = exclusive ? FileLock::Type::kExclusive : FileLock::Type::kShared;
  found.pid = reply.pid();
  found.first = reply.first();
  found.last = reply.last();
  return found;
}

Result<uint64_t> LockManager::FlockToken(const std::shared_ptr<OpenFile>& file) {
  const std::shared_ptr<OpenFile> handle = handles_.for_close(file);
  const std::optional<LockOwner> owner =
      held_.FindFlock(handle.get(), handle->session, handle->inode);
  if (!owner || metadata_->session().Current() != owner->session) return 0;
  v1::TestLockRequest request;
  request.set_session(owner->session.value);
  request.set_inode(owner->inode.value);
  request.set_type(v1::LOCK_SHARED);
  request.set_owner(owner->owner);
  request.set_wants_token(true);
  const auto reply = metadata_->Query<v1::TestLockResponse>(
      v1::METADATA_TEST_LOCK, request, Deadline::After(timing_.background_timeout));
  if (!reply && reply.error().code() == ErrorCode::kUnknownSession) {
    metadata_->session().Lost(owner->session);
    return 0;
  }
  RETURN_IF_ERROR(reply);
  if (!reply->has_token())
    return Fail(ErrorCode::kUnimplemented, "the metaserver leader does not support fencing tokens");
  // A lock that has ended with its session must also end the holder's changes (rule L14).
  if (reply->token() == 0) metadata_->session().CheckSoon();
  return reply->token();
}

uint64_t LockManager::NumberWait() {
  absl::MutexLock lock(&mu_);
  const uint64_t wait = next_wait_++;
  if (!ended_) waits_.try_emplace(wait);
  return wait;
}

void LockManager::Await(uint64_t wait, const std::shared_ptr<OpenFile>& file, const FileLock& lock,
                        Decided decided) {
  const Attempt attempt = Begin(*handles_.for_request(file), lock);
  v1::LockRequest request = RequestOf(attempt.owner, lock);
  request.set_wait(true);
  const Result<v1::LockResponse> reply = ContinueInheritedWait(request)
                                             ? v1::LockResponse()
                                             : metadata_->Lock(request, attempt.owner.session);
  const bool lost = !reply.has_value() && IsTransient(reply.error().code());
  {
    absl::MutexLock guard(&mu_);
    const auto found = waits_.find(wait);
    if (found != waits_.end()) {
      Wait& entry = found->second;
      entry.attempt = attempt;
      entry.request = std::move(request);
      if (lost) entry.MarkInterrupted();
      if (!lost) entry.decided = std::exchange(decided, nullptr);
    }
  }
  // A request without a reply may be queued, or may still arrive. It is cancelled once a metaserver
  // replies.
  if (lost) Enqueue(wait);
  if (decided) {
    const Status interrupted(ErrorCode::kCancelled, "interrupted by a signal");
    if (Cancellation::IsThreadCancelled()) return (void)decided(interrupted);
    (void)decided(lost ? reply.error() : MountEnds());
    return;
  }
  if (!reply.has_value()) return FinishWait(wait, reply.error());
  reply->granted() ? FinishWait(wait, OkStatus()) : Enqueue(wait);
}

void LockManager::Enqueue(uint64_t wait) {
  bool poll_now = false;
  {
    absl::MutexLock lock(&mu_);
    const auto found = waits_.find(wait);
    if (found == waits_.end()) return;
    found->second.MarkQueued();
    RecordWait(found->second.request, /*is_queued=*/true);
    poll_now = decided_early_.erase(found->second.request.id().sequence()) > 0 ||
               found->second.interrupted();
    if (!std::exchange(poll_timer_armed_, true)) {
      pool_.RunAfter(timing_.poll_interval, [this] { PollAll(); });
    }
  }
  if (poll_now) SchedulePoll(wait);
}

void LockManager::Interrupt(uint64_t wait) {
  {
    absl::MutexLock lock(&mu_);
    const auto found = waits_.find(wait);
    if (found == waits_.end()) return;
    found->second.MarkInterrupted();
    if (!found->second.queued()) return;  // Enqueue() will handle the interrupt.
  }
  SchedulePoll(wait);
}

void LockManager::OnDecided(const std::vector<uint64_t>& sequences) {
  std::vector<uint64_t> waits;
  {
    absl::MutexLock lock(&mu_);
    std::set<uint64_t> unmatched(sequences.begin(), sequences.end());
    for (const auto& [wait, entry] : waits_) {
      if (entry.queued() && unmatched.erase(entry.request.id().sequence()) > 0)
        waits.push_back(wait);
    }
    // Dropping these is safe because every queued wait is polled periodically.
    if (decided_early_.size() > kMaxEarlyDecisions) decided_early_.clear();
    decided_early_.merge(unmatched);
  }
  for (const uint64_t wait : waits) SchedulePoll(wait);
}

void LockManager::SchedulePoll(uint64_t wait) {
  pool_.Submit([this, wait] { (void)Poll(wait); });
}

void LockManager::PollAll() {
  std::vector<uint64_t> waits;
  {
    absl::MutexLock lock(&mu_);
    for (const auto& [wait, entry] : waits_) {
      if (entry.queued()) waits.push_back(wait);
    }
    poll_timer_armed_ = !waits.empty();
  }
  if (waits.empty()) return;
  (void)std::all_of(waits.begin(), waits.end(), [this](uint64_t wait) { return Poll(wait); });
  pool_.RunAfter(timing_.poll_interval, [this] { PollAll(); });
}

// Resends the original request, which the metaserver finds in its queue, or sends the cancel.
Result<v1::LockResponse> LockManager::SendPollOrCancel(uint64_t wait, bool& interrupted) {
  v1::LockRequest request;
  const Cancel* cancel = nullptr;
  {
    absl::MutexLock lock(&mu_);
    const auto found = waits_.find(wait);
    if (found == waits_.end()) return Fail(ErrorCode::kNotFound, "decided");
    Wait& entry = found->second;
    interrupted = entry.interrupted();
    request = entry.request;
    if (interrupted && entry.cancel == nullptr) {
      entry.cancel = std::make_unique<Cancel>(metadata_->session().numbers(), request.id());
    }
    cancel = entry.cancel.get();  // It lives until this thread finishes the wait.
  }
  const SessionId session(request.id().session());
  if (metadata_->session().Current() != session) return Fail(SessionLost(session));
  auto reply =
      interrupted
          ? background_metadata_.Query<v1::LockResponse>(v1::METADATA_CANCEL_LOCK, cancel->request)
          : background_metadata_.Query<v1::LockResponse>(v1::METADATA_LOCK, request);
  if (reply.has_value() || reply.error().code() != ErrorCode::kUnknownSession) return reply;
  metadata_->session().Lost(session);
  return Fail(SessionLost(session));
}

bool LockManager::Poll(uint64_t wait) {
  bool interrupted = false;
  const Result<v1::LockResponse> reply = SendPollOrCancel(wait, interrupted);
  if (!reply.has_value()) {
    if (reply.error().code() == ErrorCode::kNotFound) return true;
    if (!IsTransient(reply.error().code())) return FinishWait(wait, reply.error()), true;
    FailInterruptedWaits();
    return false;
  }
  if (reply->granted()) {
    FinishWait(wait, OkStatus());
  } else if (interrupted) {
    FinishWait(wait, Status(ErrorCode::kCancelled, "interrupted"));
  }
  return true;
}

void LockManager::FailInterruptedWaits() {
  std::vector<Decided> interrupted;
  {
    absl::MutexLock lock(&mu_);
    for (auto& [wait, entry] : waits_) {
      if (entry.state != WaitState::kCancelling || !entry.decided) continue;
      interrupted.push_back(std::exchange(entry.decided, nullptr));
    }
  }
  for (const Decided& decided : interrupted) {
    (void)decided(Status(ErrorCode::kCancelled, "interrupted while no metaserver was responding"));
  }
}

void LockManager::FinishWait(uint64_t wait, const Status& status) {
  absl::ReleasableMutexLock lock(&mu_);
  const auto found = waits_.find(wait);
  if (found == waits_.end()) return;
  const Wait entry = std::move(found->second);
  waits_.erase(found);
  lock.Release();
  const Attempt& attempt = entry.attempt;
  status.ok() ? held_.EndGranted(attempt.owner, attempt.first, attempt.last)
              : held_.EndRefused(attempt.owner);
  RecordWait(entry.request, /*is_queued=*/false);
  const bool delivered = entry.decided && entry.decided(status);
  if (!delivered && status.ok()) UndoGrant(attempt);
}

void LockManager::EndWaits() {
  {
    absl::MutexLock lock(&mu_);
    if (std::exchange(ended_, true)) return;
  }
  pool_.Stop();
  std::map<uint64_t, Wait> waits;
  {
    absl::MutexLock lock(&mu_);
    waits.swap(waits_);
  }
  for (const auto& [wait, entry] : waits) {
    if (entry.decided) (void)entry.decided(MountEnds());
  }
}

Status LockManager::Release(MetadataClient& metadata, const LockOwner& owner, uint64_t first,
                            uint64_t last) {
  if (metadata_->session().Current() != owner.session) return SessionLost(owner.session);
  if (!held_.MayHold(owner)) return OkStatus();
  const uint64_t mark = held_.Mark(owner);
  FileLock unlock;
  unlock.first = first;
  unlock.last = last;
  v1::LockRequest request = RequestOf(owner, unlock);
  RETURN_IF_ERROR(metadata.Lock(request, owner.session));
  held_.LetGo(owner, first, last, mark);
  return OkStatus();
}

// The file is closed, so no caller can retry. Without a retry here, other processes would wait
// until the mount ends.
void LockManager::ReleaseWithRetry(MetadataClient& metadata, const LockOwner& owner) {
  if (handles_.delays_release(owner.inode)) {
    ReleaseLater(owner);
    return EndRelease(owner);
  }
  const Status status = Release(metadata, owner, 0, FileLock().last);
  if (IsTransient(status.code())) {
    LOG_WARN("could not release the lock on a closed file, retrying inode={} error={}", owner.inode,
             status);
    ReleaseLater(owner);
  }
  EndRelease(owner);
}

void LockManager::EndRelease(const LockOwner& owner) {
  held_.EndRelease(owner);
  if (metadata_->session().Current() != owner.session) held_.Forget(owner);
}

void LockManager::RetryLater(std::function<void()> release) {
  ++retried_releases_;
  pool_.RunAfter(timing_.poll_interval, [this, release = std::move(release)] {
    release();
    --retried_releases_;
  });
}

// The retry is skipped if the owner has locked again. Its next close then releases all its locks.
void LockManager::ReleaseLater(const LockOwner& owner) {
  const uint64_t last_request = held_.LastRequest(owner);
  RetryLater([this, owner, last_request] {
    if (held_.BeginRelease(owner, last_request)) ReleaseWithRetry(background_metadata_, owner);
  });
}

void LockManager::ReleaseOwner(const std::shared_ptr<OpenFile>& file, uint64_t owner) {
  const LockOwner fcntl_owner = OwnerOf(*handles_.for_close(file), owner, /*flock=*/false);
  if (held_.BeginRelease(fcntl_owner)) ReleaseWithRetry(*metadata_, fcntl_owner);
}

// Locks owned by a process were released when it closed its descriptor. Only flock(2) locks and
// fcntl(2) F_OFD_SETLK locks remain.
void LockManager::ReleaseFile(const std::shared_ptr<OpenFile>& file) {
  const std::shared_ptr<OpenFile> handle = handles_.for_close(file);
  const std::vector<LockOwner> owners =
      held_.BeginReleases(handle.get(), handle->session, handle->inode);
  if (owners.empty()) return;
  {
    absl::MutexLock lock(&mu_);
    ++releases_begun_;
  }
  for (const LockOwner& owner : owners) ReleaseWithRetry(*metadata_, owner);
  absl::MutexLock lock(&mu_);
  ++releases_ended_;
}

std::vector<LostLock> LockManager::LostLocks() const {
  std::vector<LostLock> lost = held_.HeldOutside(metadata_->session().Current());
  if (lost.empty()) return lost;
  const SessionId current = metadata_->session().Current();  // It may have begun meanwhile.
  std::erase_if(lost, [current](const LostLock& lock) { return lock.session == current; });
  return lost;
}

uint64_t LockManager::ReleasesEnded() const {
  absl::MutexLock lock(&mu_);
  return releases_ended_;
}

bool LockManager::AwaitReleases(uint64_t ended) {
  absl::MutexLock lock(&mu_);
  if (releases_begun_ == ended) return false;
  const uint64_t begun = releases_begun_;
  const auto done = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return releases_ended_ >= begun; };
  return AwaitUntil(mu_, done, Deadline::After(timing_.background_timeout));
}

}  // namespace cairn::client
