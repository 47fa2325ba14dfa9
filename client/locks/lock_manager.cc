#include "client/locks/lock_manager.h"

#include <algorithm>
#include <utility>

#include "client/open_file.h"
#include "common/backoff.h"
#include "common/logging.h"

namespace cairn::client {

namespace {

constexpr size_t kMostEarly = 1000;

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
  return Status::Error(ErrorCode::kIoError, "session {} was lost, and its locks", session);
}

// Not kCancelled: the kernel would take it for the answer to an interrupt of its own.
Status MountEnds() {
  return Status(ErrorCode::kIoError, "the mount ends");
}

}  // namespace

LockManager::Cancel::Cancel(RequestNumbers& numbers, const v1::RequestId& waiting)
    : number(numbers, *request.mutable_id()) {
  request.mutable_id()->set_session(waiting.session());
  request.set_waiting(waiting.sequence());
}

LockManager::LockManager(MetadataClient* metadata, Timing timing)
    : metadata_(metadata),
      impatient_(metadata->WithTimeout(timing.patience)),
      timing_(timing),
      pool_("client-locks", 1) {}

LockManager::~LockManager() {
  EndWaits();
}

void LockManager::Set(const std::shared_ptr<OpenFile>& file, const FileLock& lock,
                      const Decided& decided) {
  if (lock.type == FileLock::Type::kNone) {
    const LockOwner owner = OwnerOf(*file, lock.owner, lock.flock);
    (void)decided(Release(*metadata_, owner, lock.first, lock.last));
    return;
  }
  const uint64_t ended = ReleasesEnded();
  Asked asked = Begin(*file, lock);
  Status status = Ask(asked, lock);
  // The kernel does not wait until the last close is told: the next open may find the lock there.
  if (status.code() == ErrorCode::kWouldBlock && AwaitReleases(ended)) {
    asked = Begin(*file, lock);
    status = Ask(asked, lock);
  }
  if (!decided(status) && status.ok()) TakeBack(asked);
}

LockManager::Asked LockManager::Begin(const OpenFile& file, const FileLock& lock) {
  Asked asked;
  asked.owner = OwnerOf(file, lock.owner, lock.flock);
  asked.first = lock.first;
  asked.last = lock.last;
  asked.number = held_.Begin(asked.owner, &file, Deadline::After(metadata_->timeout()));
  asked.had_some = held_.MayHold(asked.owner, lock.first, lock.last);
  return asked;
}

Status LockManager::Ask(const Asked& asked, const FileLock& lock) {
  Status status = internal::StatusOf(metadata_->Change<v1::LockResponse>(
      v1::METADATA_LOCK, RequestOf(asked.owner, lock), asked.owner.session));
  const bool may_be_there = status.ok() || IsTransient(status.code());
  may_be_there ? held_.EndGranted(asked.owner, lock.first, lock.last)
               : held_.EndRefused(asked.owner);
  return status;
}

void LockManager::TakeBack(const Asked& asked) {
  if (!held_.BeginTakingBack(asked.owner, asked.number, asked.had_some)) return;
  const Status status = Release(impatient_, asked.owner, asked.first, asked.last);
  held_.EndRelease(asked.owner);
  if (!IsTransient(status.code())) return;
  pool_.RunAfter(timing_.ask_every, [this, asked] { TakeBack(asked); });
}

Result<FileLock> LockManager::Test(const std::shared_ptr<OpenFile>& file, const FileLock& lock) {
  const SessionId session = file->session;
  if (metadata_->session().Current() != session) return Fail(SessionLost(session));
  v1::TestLockRequest request;
  request.set_session(session.value);
  request.set_inode(file->inode.value);
  request.set_type(TypeOf(lock.type));
  request.set_owner(lock.owner);
  request.set_first(lock.first);
  request.set_last(lock.last);
  const auto ask = [&] {
    return metadata_->Query<v1::TestLockResponse>(v1::METADATA_TEST_LOCK, request);
  };
  const uint64_t ended = ReleasesEnded();
  ASSIGN_OR_RETURN(v1::TestLockResponse answer, ask());
  // It may be of a file that is closed already, as in Set().
  if (answer.type() != v1::LOCK_NONE && AwaitReleases(ended)) {
    ASSIGN_OR_RETURN(answer, ask());
  }
  FileLock found = lock;
  if (answer.type() == v1::LOCK_NONE) {
    found.type = FileLock::Type::kNone;
    return found;
  }
  const bool exclusive = answer.type() == v1::LOCK_EXCLUSIVE;
  found.type = exclusive ? FileLock::Type::kExclusive : FileLock::Type::kShared;
  found.pid = answer.pid();
  found.first = answer.first();
  found.last = answer.last();
  return found;
}

uint64_t LockManager::NumberWait() {
  absl::MutexLock lock(&mu_);
  const uint64_t wait = next_wait_++;
  if (!ended_) waits_.try_emplace(wait);
  return wait;
}

void LockManager::Await(uint64_t wait, const std::shared_ptr<OpenFile>& file, const FileLock& lock,
                        Decided decided) {
  const Asked asked = Begin(*file, lock);
  v1::LockRequest request = RequestOf(asked.owner, lock);
  request.set_wait(true);
  const Result<v1::LockResponse> answer =
      metadata_->ChangeKeepingId<v1::LockResponse>(v1::METADATA_LOCK, request, asked.owner.session);
  const bool lost = !answer.has_value() && IsTransient(answer.error().code());
  {
    absl::MutexLock guard(&mu_);
    const auto found = waits_.find(wait);
    if (found != waits_.end()) {
      Wait& entry = found->second;
      entry.asked = asked;
      entry.request = std::move(request);
      if (lost) entry.MarkInterrupted();
      if (!lost) entry.decided = std::exchange(decided, nullptr);
    }
  }
  // It may stand in the queue, or come there yet: it is cancelled when somebody answers.
  if (lost) Enqueue(wait);
  if (decided) {
    (void)decided(lost ? answer.error() : MountEnds());
    return;
  }
  if (!answer.has_value()) return Settle(wait, answer.error());
  answer->granted() ? Settle(wait, OkStatus()) : Enqueue(wait);
}

void LockManager::Enqueue(uint64_t wait) {
  bool look = false;
  {
    absl::MutexLock lock(&mu_);
    const auto found = waits_.find(wait);
    if (found == waits_.end()) return;
    found->second.MarkQueued();
    look = decided_early_.erase(found->second.request.id().sequence()) > 0 ||
           found->second.interrupted();
    if (!std::exchange(looks_armed_, true)) {
      pool_.RunAfter(timing_.ask_every, [this] { LookAtAll(); });
    }
  }
  if (look) Look(wait);
}

void LockManager::Interrupt(uint64_t wait) {
  {
    absl::MutexLock lock(&mu_);
    const auto found = waits_.find(wait);
    if (found == waits_.end()) return;
    found->second.MarkInterrupted();
    if (!found->second.queued()) return;  // seen to when it is
  }
  Look(wait);
}

void LockManager::OnDecided(const std::vector<uint64_t>& sequences) {
  std::vector<uint64_t> waits;
  {
    absl::MutexLock lock(&mu_);
    std::set<uint64_t> told(sequences.begin(), sequences.end());
    for (const auto& [wait, entry] : waits_) {
      if (entry.queued() && told.erase(entry.request.id().sequence()) > 0) waits.push_back(wait);
    }
    if (decided_early_.size() > kMostEarly) decided_early_.clear();  // they are asked about anyway
    decided_early_.merge(told);
  }
  for (const uint64_t wait : waits) Look(wait);
}

void LockManager::Look(uint64_t wait) {
  pool_.Submit([this, wait] { (void)LookAgain(wait); });
}

void LockManager::LookAtAll() {
  std::vector<uint64_t> waits;
  {
    absl::MutexLock lock(&mu_);
    for (const auto& [wait, entry] : waits_) {
      if (entry.queued()) waits.push_back(wait);
    }
    looks_armed_ = !waits.empty();
  }
  if (waits.empty()) return;
  (void)std::all_of(waits.begin(), waits.end(), [this](uint64_t wait) { return LookAgain(wait); });
  pool_.RunAfter(timing_.ask_every, [this] { LookAtAll(); });
}

// The same request again: it is known by its place in the queue.
Result<v1::LockResponse> LockManager::AskAbout(uint64_t wait, bool& interrupted) {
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
    cancel = entry.cancel.get();  // lives until this thread settles it
  }
  const SessionId session(request.id().session());
  if (metadata_->session().Current() != session) return Fail(SessionLost(session));
  auto answer = interrupted
                    ? impatient_.Query<v1::LockResponse>(v1::METADATA_CANCEL_LOCK, cancel->request)
                    : impatient_.Query<v1::LockResponse>(v1::METADATA_LOCK, request);
  if (answer.has_value() || answer.error().code() != ErrorCode::kUnknownSession) return answer;
  metadata_->session().Lost(session);
  return Fail(SessionLost(session));
}

bool LockManager::LookAgain(uint64_t wait) {
  bool interrupted = false;
  const Result<v1::LockResponse> answer = AskAbout(wait, interrupted);
  if (!answer.has_value()) {
    if (answer.error().code() == ErrorCode::kNotFound) return true;
    if (!IsTransient(answer.error().code())) return Settle(wait, answer.error()), true;
    LetInterruptedGo();
    return false;
  }
  if (answer->granted()) {
    Settle(wait, OkStatus());
  } else if (interrupted) {
    Settle(wait, Status(ErrorCode::kCancelled, "interrupted"));
  }
  return true;
}

void LockManager::LetInterruptedGo() {
  std::vector<Decided> interrupted;
  {
    absl::MutexLock lock(&mu_);
    for (auto& [wait, entry] : waits_) {
      if (entry.state != WaitState::kCancelling || !entry.decided) continue;
      interrupted.push_back(std::exchange(entry.decided, nullptr));
    }
  }
  for (const Decided& decided : interrupted) {
    (void)decided(Status(ErrorCode::kCancelled, "interrupted, and no metaserver answers"));
  }
}

void LockManager::Settle(uint64_t wait, const Status& status) {
  absl::ReleasableMutexLock lock(&mu_);
  const auto found = waits_.find(wait);
  if (found == waits_.end()) return;
  const Wait entry = std::move(found->second);
  waits_.erase(found);
  lock.Release();
  const Asked& asked = entry.asked;
  status.ok() ? held_.EndGranted(asked.owner, asked.first, asked.last)
              : held_.EndRefused(asked.owner);
  const bool taken = entry.decided && entry.decided(status);
  if (!taken && status.ok()) TakeBack(asked);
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
  if (metadata_->session().Current() != owner.session) {
    held_.Forget(owner);
    return SessionLost(owner.session);
  }
  if (!held_.MayHold(owner)) return OkStatus();
  const uint64_t mark = held_.Mark(owner);
  FileLock nothing;
  nothing.first = first;
  nothing.last = last;
  RETURN_IF_ERROR(metadata.Change<v1::LockResponse>(v1::METADATA_LOCK, RequestOf(owner, nothing),
                                                    owner.session));
  held_.LetGo(owner, first, last, mark);
  return OkStatus();
}

// Nobody is left who could: others would wait until the mount ends.
void LockManager::ReleaseForSure(MetadataClient& metadata, const LockOwner& owner) {
  const Status status = Release(metadata, owner, 0, FileLock().last);
  if (IsTransient(status.code())) {
    LOG_WARN("lock of a closed file not let go, tried again inode={} error={}", owner.inode,
             status);
    ReleaseLater(owner);
  }
  held_.EndRelease(owner);
}

// Unless the owner has locked again by then: that goes, with the rest, when it closes the file.
void LockManager::ReleaseLater(const LockOwner& owner) {
  const uint64_t last_request = held_.LastRequest(owner);
  pool_.RunAfter(timing_.ask_every, [this, owner, last_request] {
    if (held_.BeginRelease(owner, last_request)) ReleaseForSure(impatient_, owner);
  });
}

void LockManager::ReleaseOwner(const std::shared_ptr<OpenFile>& file, uint64_t owner) {
  const LockOwner of_ranges = OwnerOf(*file, owner, /*flock=*/false);
  if (held_.BeginRelease(of_ranges)) ReleaseForSure(*metadata_, of_ranges);
}

// Of the owners that locked through this open file a process has closed it, and with that has
// nothing there any more. Left are flock(2) and fcntl(2)'s F_OFD_SETLK.
void LockManager::ReleaseFile(const std::shared_ptr<OpenFile>& file) {
  const std::vector<LockOwner> owners = held_.BeginReleases(file.get(), file->session, file->inode);
  if (owners.empty()) return;
  {
    absl::MutexLock lock(&mu_);
    ++releases_begun_;
  }
  for (const LockOwner& owner : owners) ReleaseForSure(*metadata_, owner);
  absl::MutexLock lock(&mu_);
  ++releases_ended_;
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
  return AwaitUntil(mu_, done, Deadline::After(timing_.patience));
}

}  // namespace cairn::client
