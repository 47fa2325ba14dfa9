#include "client/metadata/delegation.h"

#include <algorithm>
#include <utility>

#include "client/metadata/conversions.h"
#include "client/metadata/session.h"
#include "common/await.h"
#include "common/backoff.h"
#include "common/logging.h"
#include "common/printable.h"

namespace cairn::client {

namespace {

constexpr Duration kBatchAttemptTime = std::chrono::seconds(3);
// A rename may need two directories, and a page of files from each.
constexpr int kMaxGrantsPerChange = 4;

Status RefusalAfterLoss() {
  return Status(ErrorCode::kIoError, "earlier changes were lost with a session");
}

}  // namespace

// ---- Start and end ----

void Delegation::Start() {
  if (std::exchange(is_started_, true)) return;
  sender_ = Thread("client-changes", [this] { RunSender(); });
}

Status Delegation::Disable(Deadline deadline) {
  absl::MutexLock lock(&mu_);
  state_.Disable();
  return AwaitSettled(deadline);
}

Status Delegation::Return(Deadline deadline) {
  absl::MutexLock lock(&mu_);
  state_.Allow(false);  // The next reply to a Listen allows it again.
  return AwaitSettled(deadline);
}

void Delegation::Stop(Deadline deadline) {
  (void)Flush(deadline).ok();  // Reset() logs what this leaves, and the session's end releases.
  {
    absl::MutexLock lock(&mu_);
    state_.Disable();
    stopping_ = true;
    Reset(SessionId());
  }
  sender_.Join();
}

// ---- Sessions ----

void Delegation::Reset(SessionId session) {
  const SessionId old = state_.session();
  const LostChanges lost = state_.Reset(session, callbacks_);
  ++epoch_;
  batch_error_ = OkStatus();
  if (lost.inodes.empty()) return;
  ++losses_;
  cache_->DropAllLeases();
  lost_inodes_.insert(lost.inodes.begin(), lost.inodes.end());
  for (const InodeId inode : lost.inodes) ever_lost_.emplace(old, inode);
  for (const std::string& path : lost.paths) {
    LOG_ERROR("queued change may be lost session={} path=\"{}\"", old, Printable(path));
  }
  const bool unmounts = session_->Current() == old;
  session_->losses().RecordChanges(
      lost.inodes, lost.paths,
      unmounts ? v1::MountLoss::CAUSE_UNMOUNTED : v1::MountLoss::CAUSE_SESSION_LOST);
  for (const auto& [file, commit] : lost.writes) session_->losses().RecordCommit(file, commit);
  if (!stopping_) PublishHalt();
}

void Delegation::FollowSession() {
  const SessionId current = session_->Current();
  if (current != state_.session()) Reset(current);
}

// A mount whose leases have run out may be fenced (rule L3).
bool Delegation::IsUsable() {
  FollowSession();
  return cache_->IsRenewed();
}

void Delegation::OnSessionLost() {
  absl::MutexLock lock(&mu_);
  FollowSession();
}

void Delegation::OnListenReply(SessionId session, bool may_delegate) {
  absl::MutexLock lock(&mu_);
  FollowSession();
  if (session == state_.session()) state_.Allow(may_delegate);
}

void Delegation::OnRecall(InodeId wanted) {
  absl::MutexLock lock(&mu_);
  FollowSession();
  if (state_.session() != SessionId()) state_.OnRecall(wanted);
}

// ---- Losses ----

void Delegation::PublishHalt() {
  if (halted_.exchange(state_.halted()) == state_.halted()) return;
  if (state_.halted()) {
    LOG_ERROR(
        "changes were lost with a session, so further changes fail with EIO; check what was lost, "
        "then run `cairn resume MOUNTPOINT` or unmount and mount again");
  } else {
    LOG_INFO("changes are accepted again");
  }
}

void Delegation::OnWritesLost(SessionId session) {
  absl::MutexLock lock(&mu_);
  state_.NoteLoss(session);
  PublishHalt();
}

Status Delegation::CheckNotHalted() {
  absl::MutexLock lock(&mu_);
  FollowSession();
  return state_.halted() ? RefusalAfterLoss() : OkStatus();
}

bool Delegation::Resume() {
  absl::MutexLock lock(&mu_);
  FollowSession();
  const bool was_halted = state_.halted();
  state_.Resume();
  PublishHalt();
  return was_halted;
}

bool Delegation::HasLostChanges(SessionId session) {
  absl::MutexLock lock(&mu_);
  FollowSession();
  return state_.HasLostChanges(session);
}

bool Delegation::HasLostChangesOf(SessionId session, InodeId inode) {
  absl::MutexLock lock(&mu_);
  FollowSession();
  return ever_lost_.contains(std::pair(session, inode));
}

// ---- Waiting ----

Status Delegation::TimedOut() const {
  return Status::Error(ErrorCode::kDeadlineExceeded, "queued changes are not committed: {}",
                       batch_error_.ok() ? "no reply yet" : batch_error_.message());
}

Status Delegation::AwaitMayChange(Deadline deadline) {
  const auto may = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return state_.MayChange(); };
  return may() || AwaitUntil(mu_, may, deadline) ? OkStatus() : TimedOut();
}

Status Delegation::AwaitCommitted(uint64_t change, Deadline deadline) {
  const auto done = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return state_.committed() >= change; };
  if (done()) return OkStatus();
  state_.Hurry(change);
  return AwaitUntil(mu_, done, deadline) ? OkStatus() : TimedOut();
}

Status Delegation::AwaitKept(uint64_t change, Deadline deadline) {
  const uint64_t losses = losses_;
  RETURN_IF_ERROR(AwaitCommitted(change, deadline));
  if (losses_ == losses) return OkStatus();
  return Status(ErrorCode::kIoError, "queued changes were lost with the session");
}

Status Delegation::AwaitSettled(Deadline deadline) {
  state_.Hurry(state_.newest());
  const auto settled = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return state_.IsSettled(); };
  return AwaitUntil(mu_, settled, deadline) ? OkStatus() : TimedOut();
}

// ---- Changes ----

Result<Delegation::Route> Delegation::Change(v1::Command command, SessionId bound,
                                             std::optional<SessionId> admitted_under,
                                             Deadline deadline, const AdmissionCheck& check) {
  absl::MutexLock lock(&mu_);
  Admission admission = Admission::kHere;
  const auto admits = [&](const ChangeSet& changes) ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    admission = check(state_.session(), changes);
    return admission == Admission::kHere;
  };
  for (int grants = 0;; ++grants) {
    RETURN_IF_ERROR(AwaitMayChange(deadline));
    const bool usable = IsUsable();
    if (bound != SessionId() && bound != state_.session()) return Route();  // It will fail.
    if (!usable || (admitted_under && *admitted_under != state_.session())) break;
    *command.mutable_time() = ToTime(session_->file_clock().Now());
    std::optional<v1::DelegationRequest> wanted;
    std::optional<LocalReply> reply =
        state_.Run(command, wanted, check ? ChangeFilter(std::cref(admits)) : nullptr);
    if (admission == Admission::kLater) return Route{{}, {}, {}, /*is_held_back=*/true};
    if (reply && command.has_lock()) {
      recorded_.set_last_lock(state_.newest());
      RecordQueue();
    }
    if (reply) {
      const bool opens = command.has_create() || command.has_open_truncate();
      if (opens && reply->entry.has_file()) reply->entry.set_token(std::string(kDeferredToken));
      return FinishLocal(*std::move(reply), deadline);
    }
    if (!wanted || grants == kMaxGrantsPerChange) break;
    state_.Acquire(*wanted);
  }
  Route route;
  ASSIGN_OR_RETURN(route.direct, HoldDirect(state_.BeginDirect(command), deadline));
  return route;
}

Result<Delegation::Route> Delegation::FinishLocal(LocalReply reply, Deadline deadline) {
  const SessionId session = state_.session();
  if (reply.precedes_data) RETURN_IF_ERROR(AwaitKept(state_.newest(), deadline));
  return Route{std::move(reply), session, nullptr};
}

Result<Delegation::DirectRequest> Delegation::HoldDirect(uint64_t change, Deadline deadline) {
  if (Status committed = AwaitKept(change, deadline); !committed.ok()) {
    state_.EndDirect();
    return Fail(std::move(committed));
  }
  return DirectRequest(nullptr, [this](void*) {
    absl::MutexLock lock(&mu_);
    state_.EndDirect();
  });
}

bool Delegation::QueueExtend(const v1::ExtendRequest& request, SessionId bound,
                             DelegationState::TokenDone done) {
  v1::Command command;
  PutInto(command, request);
  absl::MutexLock lock(&mu_);
  if (!IsUsable() || bound != state_.session() || !state_.MayChange()) return false;
  *command.mutable_time() = ToTime(session_->file_clock().Now());
  std::optional<v1::DelegationRequest> wanted;
  const std::optional<LocalReply> reply = state_.Run(command, wanted);
  if (!reply || !reply->status.ok()) return false;
  state_.RequestToken(InodeId(request.inode()), std::move(done));
  return true;
}

Result<Delegation::DirectRequest> Delegation::Close(v1::CloseRequest& request, Deadline deadline) {
  absl::MutexLock lock(&mu_);
  RETURN_IF_ERROR(AwaitMayChange(deadline));
  FollowSession();
  if (SessionId(request.session()) != state_.session()) return DirectRequest();
  const uint64_t change = state_.BeginClose(request);
  if (NamesNoFile(request)) return DirectRequest();
  return HoldDirect(change, deadline);
}

bool Delegation::AnswersAtOnce(InodeId inode) const {
  absl::MutexLock lock(&mu_);
  return state_.IsDelegated(inode) && cache_->IsRenewed();
}

bool Delegation::ConfirmClosed(InodeId inode, SessionId session) {
  absl::MutexLock lock(&mu_);
  return session == state_.session() && state_.ConfirmClosed(inode);
}

bool Delegation::IsConfined() const {
  absl::MutexLock lock(&mu_);
  return state_.local().is_confined();
}

// ---- Queries ----

std::optional<DelegatedName> Delegation::FindName(InodeId directory, std::string_view name) {
  absl::MutexLock lock(&mu_);
  if (!state_.IsDelegated(directory) || !IsUsable()) return std::nullopt;
  return state_.local().FindName(directory, name);
}

void Delegation::NoteDirectory(InodeId inode, InodeId parent, std::string_view name) {
  absl::MutexLock lock(&mu_);
  state_.NoteDirectory(inode, parent, name);
}

Result<uint64_t> Delegation::AwaitChangesOf(InodeId inode, Deadline deadline) {
  absl::MutexLock lock(&mu_);
  RETURN_IF_ERROR(AwaitCommitted(state_.LastChangeOf(inode), deadline));
  return state_.committed();
}

bool Delegation::IsOutdated(uint64_t mark, const std::vector<InodeId>& inodes) const {
  absl::MutexLock lock(&mu_);
  return std::ranges::any_of(inodes, [&](InodeId inode) ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return state_.LastChangeOf(inode) > mark;
  });
}

// ---- Durability ----

void Delegation::Hurry() {
  absl::MutexLock lock(&mu_);
  state_.Hurry(state_.newest());
}

Status Delegation::Flush(Deadline deadline) {
  absl::MutexLock lock(&mu_);
  return AwaitCommitted(state_.newest(), deadline);
}

void Delegation::StartSync(InodeId file) {
  absl::MutexLock lock(&mu_);
  state_.Hurry(state_.NewestChangeForFsync(file));
}

Status Delegation::Sync(InodeId inode, SessionId opened_under, Deadline deadline) {
  Status kept;
  {
    absl::MutexLock lock(&mu_);
    const bool is_directory = opened_under == SessionId();
    kept = AwaitKept(is_directory ? state_.newest_change() : state_.NewestChangeForFsync(inode),
                     deadline);
    FollowSession();
    if (state_.halted() || state_.HasLostChanges(opened_under)) return RefusalAfterLoss();
  }
  RETURN_IF_ERROR(CheckLoss(inode, opened_under));
  return kept;
}

SessionId Delegation::SessionAtRisk() {
  absl::MutexLock lock(&mu_);
  FollowSession();
  return state_.committed() < state_.newest_change() ? state_.session() : SessionId();
}

Status Delegation::CheckLoss(InodeId inode, SessionId opened_under) {
  absl::MutexLock lock(&mu_);
  FollowSession();
  if (!lost_inodes_.contains(inode)) return OkStatus();
  if (opened_under == SessionId() || opened_under == state_.session()) lost_inodes_.erase(inode);
  return Status::Error(ErrorCode::kIoError, "changes to inode {} were lost with a session", inode);
}

uint64_t Delegation::losses() const {
  absl::MutexLock lock(&mu_);
  return losses_;
}

// ---- Crashes ----

uint64_t Delegation::FindQueuedChange(InodeId inode) const {
  absl::MutexLock lock(&mu_);
  const uint64_t change = std::min(state_.LastChangeOf(inode), state_.newest_change());
  return change > state_.committed() ? change : 0;
}

uint64_t Delegation::committed() const {
  absl::MutexLock lock(&mu_);
  return state_.committed();
}

void Delegation::RecordQueue() {
  if (records_ != nullptr) records_->Put(v1::CrashState::kQueueFieldNumber, 0, recorded_);
}

// ---- The sending thread ----

void Delegation::RunSender() {
  for (bool stopping = false; !stopping;) {
    std::optional<v1::CommitChangesRequest> request;
    DelegationState::Callbacks callbacks;
    uint64_t epoch = 0;
    {
      absl::MutexLock lock(&mu_);
      request = AwaitBatch();
      callbacks.swap(callbacks_);
      epoch = epoch_;
      stopping = stopping_;
    }
    for (const auto& callback : callbacks) callback();
    if (request) SendUntilAnswered(*std::move(request), epoch);
  }
}

std::optional<v1::CommitChangesRequest> Delegation::AwaitBatch() {
  while (!stopping_ && callbacks_.empty()) {
    const std::optional<BootTime> next = state_.NextBatchTime();
    const BootTime now = clock_.Now();
    if (next && *next <= now) return state_.TakeBatch();
    const auto sooner = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
      const std::optional<BootTime> time = state_.NextBatchTime();
      return stopping_ || !callbacks_.empty() || (time && (!next || *time < *next));
    };
    AwaitUntil(mu_, sooner, Deadline::After(next ? *next - now : timing::kSessionLife));
  }
  return std::nullopt;
}

// Programs were told that these changes are made, so only the end of the session gives them up.
// The request keeps its number, and so runs once (rule M3).
void Delegation::SendUntilAnswered(v1::CommitChangesRequest request, uint64_t epoch) {
  const HeldNumber number(session_->numbers(), *request.mutable_id());
  for (Backoff backoff;;) {
    const auto reply = leader_->Fetch<v1::CommitChangesResponse>(
        v1::METADATA_COMMIT_CHANGES, request, Deadline::After(kBatchAttemptTime));
    if (!reply && reply.error().code() == ErrorCode::kUnknownSession) {
      session_->Lost(SessionId(request.id().session()));
    }
    if (reply) session_->file_clock().Saw(FromTime(reply->now()));
    if (reply && reply->differing_inode() != 0) {
      LOG_ERROR("the metaserver's result for a queued change differs from this mount's inode={}",
                reply->differing_inode());
      cache_->DropEntries();
    }
    if (OnBatchAnswer(reply, epoch)) return;
    absl::MutexLock lock(&mu_);
    const auto ended = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return epoch != epoch_; };
    if (AwaitUntil(mu_, ended, Deadline::After(backoff.Next()))) return;
  }
}

bool Delegation::OnBatchAnswer(const Result<v1::CommitChangesResponse>& reply, uint64_t epoch) {
  absl::MutexLock lock(&mu_);
  FollowSession();
  if (epoch != epoch_) return true;
  if (reply) {
    batch_error_ = OkStatus();
    state_.OnBatchReply(*reply, callbacks_);
    recorded_.set_committed(state_.committed());
    RecordQueue();
    return true;
  }
  if (!IsTransient(reply.error().code()) && state_.OnBatchRefused()) return true;
  if (batch_error_ != reply.error()) {
    LOG_WARN("queued changes not committed yet cause=\"{}\"", reply.error());
  }
  batch_error_ = reply.error();
  return false;
}

}  // namespace cairn::client
