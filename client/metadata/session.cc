#include "client/metadata/session.h"

#include <pthread.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_join.h"
#include "cairn/v1/metadata.pb.h"
#include "client/delegation/delegation_state.h"
#include "client/metadata/conversions.h"
#include "client/metadata/delegation.h"
#include "common/backoff.h"
#include "common/cancellation.h"
#include "common/logging.h"
#include "common/printable.h"
#include "namespace/mount_rules.h"

namespace cairn::client {

namespace {
constexpr size_t kMostCloses = 1000;  // One request closes at most this many inodes.
constexpr Duration kActivityInterval = std::chrono::seconds(1);
// Closes are delayed to form batches. No caller waits for them.
constexpr Duration kCloseDelay = std::chrono::milliseconds(50);
constexpr Duration kSessionRequestTimeout = std::chrono::seconds(2);
}  // namespace

Session::Session(LeaderChannel* leader, MetadataCache* leases, Delegation* delegation,
                 SessionOptions options)
    : leader_(leader), leases_(leases), delegation_(delegation), options_(std::move(options)) {
  leader_->OnTrouble([this] { CheckSoon(); });
}

Session::~Session() {
  {
    absl::MutexLock lock(&mu_);
    stopping_ = true;
  }
  if (thread_.joinable()) thread_.join();
}

Status Session::Start(Deadline deadline) {
  RETURN_IF_ERROR(Ensure(deadline));
  thread_ = std::thread([this] { RunRenewalLoop(); });
  return OkStatus();
}

void Session::Stop(Deadline deadline) {
  {
    absl::MutexLock lock(&mu_);
    stopping_ = true;
  }
  if (thread_.joinable()) thread_.join();
  ReportLastLosses(deadline);
  SessionId last;
  {
    absl::MutexLock lock(&mu_);
    closed_ = true;
    last = std::exchange(current_, SessionId{});
  }
  if (last == SessionId{}) return;
  // End the write intents of fully committed files first. Otherwise the end of the session would
  // truncate those files needlessly.
  while (opens_.any_extended() && SendCloses(last)) {
  }
  v1::CloseSessionRequest request;
  request.set_session(last.value);
  Status closed = internal::StatusOf(
      leader_->Fetch<v1::CloseSessionResponse>(v1::METADATA_CLOSE_SESSION, request, deadline));
  // A session that stays open is harmless: it expires after a while.
  if (!closed.ok()) LOG_WARN("could not close session session={} cause=\"{}\"", last, closed);
}

SessionId Session::Current() const {
  absl::MutexLock lock(&mu_);
  return current_;
}

Status Session::CheckAlive(SessionId session, InodeId inode) const {
  if (Current() == session) return OkStatus();
  return Status::Error(ErrorCode::kIoError, "the session that opened inode {} was lost", inode);
}

std::string Session::cluster_id() const {
  absl::MutexLock lock(&mu_);
  return cluster_id_;
}

std::optional<v1::Export> Session::export_rule() const {
  absl::MutexLock lock(&mu_);
  return export_rule_;
}

Result<SessionId> Session::Ensure(Deadline deadline) {
  if (SessionId current = Current(); current != SessionId{}) return current;
  RETURN_IF_ERROR(OpenAgain(deadline, SessionId{}));
  SessionId current = Current();
  if (current == SessionId{}) return Fail(ErrorCode::kUnavailable, "the session is being closed");
  return current;
}

// This also reports the open inodes again, because the same client id finds the same session.
Status Session::OpenAgain(Deadline deadline, SessionId known) {
  {
    absl::MutexLock lock(&mu_);
    auto alone = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return !opening_; };
    if (!AwaitUntil(mu_, alone, deadline)) {
      return Status::Error(ErrorCode::kDeadlineExceeded, "timed out opening the session");
    }
    if (current_ != known) return OkStatus();  // Another thread has opened it meanwhile.
    opening_ = true;
  }
  Status opened = SendOpen(deadline);
  absl::MutexLock lock(&mu_);
  opening_ = false;
  return opened;
}

template <typename Response, typename Request>
Result<Response> Session::FetchAndSyncClock(v1::Method method, const Request& request,
                                            Deadline deadline) {
  const WallTime asked = clock_.WallNow();
  Result<Response> response = leader_->Fetch<Response>(method, request, deadline);
  if (response.has_value() && response->has_now()) {
    file_clock_.Follow(asked, FromTime(response->now()), clock_.WallNow());
  }
  return response;
}

Status Session::SendOpen(Deadline deadline) {
  RETURN_IF_ERROR(SendFence(deadline));
  v1::OpenSessionRequest request;
  {
    absl::MutexLock lock(&mu_);
    request.set_client_id(client_id_);
  }
  request.set_host(Printable(options_.host));
  request.set_mount_point(Printable(options_.place.mount_point));
  request.set_leases(options_.takes_leases);
  request.set_directory(options_.place.directory);
  request.set_hard(options_.hard);
  request.set_known_rules(kKnownRules);
  // The metaserver takes OpenSession to mean that this mount holds no read leases.
  leases_->DropReadLeases();
  if (Current() != SessionId{}) {
    // The leader releases unlinked files that are not in this list, so their changes go first.
    RETURN_IF_ERROR(delegation_->Return(deadline));
    for (InodeId inode : opens_.Held()) request.add_open_inodes(inode.value);
  }
  const BootTime sent = SilenceClockNow();
  ASSIGN_OR_RETURN(
      v1::OpenSessionResponse response,
      FetchAndSyncClock<v1::OpenSessionResponse>(v1::METADATA_OPEN_SESSION, request, deadline));
  if (const std::string ours = cluster_id(); !ours.empty() && ours != response.cluster_id()) {
    return Status::Error(
        ErrorCode::kWrongCluster,
        "the metaservers now belong to cluster {}, not {}: unmount and mount again",
        response.cluster_id(), ours);
  }
  SessionId opened(response.session());
  if (opened == SessionId{}) {
    return Status::Error(ErrorCode::kCorruption, "the metaserver returned invalid session ID 0");
  }
  if (options_.near_full != nullptr) options_.near_full->HeardOfCluster(response.near_full());
  if (const SessionId old = Current(); old != opened) Lost(old);  // It has ended unnoticed.
  opens_.Reset(opened);
  allowances_.BeginSession(opened);
  allowances_.Hear(opened, response.quotas());
  absl::MutexLock lock(&mu_);
  if (closed_) return OkStatus();
  if (request.client_id() != client_id_)
    return {ErrorCode::kUnavailable, "the session was abandoned while it was being opened"};
  if (current_ != opened) LOG_INFO("session opened session={}", opened);
  current_ = opened;
  heard_ = std::max(heard_, sent);
  silence_wait_.reset();
  cluster_id_ = response.cluster_id();
  export_rule_.reset();
  if (response.has_export_rule()) export_rule_ = response.export_rule();
  return OkStatus();
}

void Session::Lost(SessionId session) {
  if (session == SessionId{} || Current() != session) return;
  leases_->DropAllLeases();  // No write is buffered from now on, so the hook sees them all.
  if (before_loss_) before_loss_(session);
  {
    absl::MutexLock lock(&mu_);
    if (current_ != session) return;
    current_ = SessionId{};
    silence_wait_.reset();
    check_soon_ = true;
  }
  leases_->DropAllLeases();
  delegation_->OnSessionLost();
  LOG_WARN("session lost session={}", session);
  if (after_loss_) after_loss_();
}

void Session::OnHeard(SessionId session, BootTime sent) {
  absl::MutexLock lock(&mu_);
  if (session != current_) return;
  heard_ = std::max(heard_, sent);
  if (!IsSilentLocked()) silence_wait_.reset();
}

BootTime Session::LastHeard() const {
  absl::MutexLock lock(&mu_);
  return heard_;
}

bool Session::IsSilentLocked() const {
  return SilenceClockNow() - heard_ >= timing::kRecall;
}

bool Session::IsSilent() const {
  absl::MutexLock lock(&mu_);
  return IsSilentLocked();
}

SessionId Session::CurrentAfterSilence(Duration patience) {
  absl::MutexLock lock(&mu_);
  if (current_ == SessionId{} || !IsSilentLocked()) return current_;
  if (!silence_wait_) check_soon_ = true;
  const Deadline deadline = silence_wait_.value_or(Deadline::After(patience));
  silence_wait_ = deadline;
  const auto ended = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return !silence_wait_; };
  AwaitUntil(mu_, ended, deadline);
  return current_;
}

bool Session::AwaitsBacklog() const {
  return clock_.Now() < awaits_backlog_until_.load() && !Cancellation::IsThreadCancelled();
}

void Session::CheckSoon() {
  absl::MutexLock lock(&mu_);
  check_soon_ = true;
}

void Session::Release(SessionId session, InodeId inode, IntentState intent) {
  opens_.Release(session, inode, intent);
  absl::MutexLock lock(&mu_);  // This wakes the thread, whose condition reads the queue.
}

Status Session::ReportOpens(InodeId inode, Deadline deadline) {
  const auto is_reported = [&] {
    return inode == InodeId() ? opens_.unreported() == 0 : !opens_.IsUnreported(inode);
  };
  if (is_reported()) return OkStatus();
  absl::MutexLock lock(&mu_);
  report_now_ = true;
  // The opens of a lost session are nothing that the leader could still hear of.
  const auto done = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return current_ == SessionId{} || is_reported();
  };
  const auto ended = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return stopping_ || done(); };
  if (AwaitUntil(mu_, ended, deadline) && done()) return OkStatus();
  return Status(ErrorCode::kDeadlineExceeded, "timed out reporting open files to the metaserver");
}

void Session::FlushCloses(Deadline deadline) {
  const uint64_t rounds = opens_.close_rounds();
  const uint64_t after_next = rounds + rounds % 2 + 2;
  absl::MutexLock lock(&mu_);
  report_now_ = true;
  const auto ended = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return stopping_ || !HasPendingCloses() || opens_.close_rounds() >= after_next;
  };
  AwaitUntil(mu_, ended, deadline);
}

void Session::RunRenewalLoop() {
  pthread_setname_np(pthread_self(), "client-session");
  const Duration look_interval =
      options_.report_activity ? kActivityInterval : options_.renew_interval;
  Deadline renew = Deadline::After(options_.renew_interval);
  Deadline look = Deadline::After(look_interval);
  for (;;) {
    bool check = false;
    {
      absl::MutexLock lock(&mu_);
      auto due = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
        return stopping_ || check_soon_ || opens_.queued() > 0 ||
               (current_ != SessionId{} && opens_.unreported() > 0);
      };
      const Deadline next = Earlier(renew, look.Left());
      AwaitUntil(mu_, due, next);
      auto urgent = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
        return stopping_ || report_now_ || opens_.queued() >= kMostCloses;
      };
      AwaitUntil(mu_, urgent, Earlier(next, kCloseDelay));
      if (stopping_) return;
      check = std::exchange(check_soon_, false);
      report_now_ = false;
    }
    bool has_news = false;
    if (look.Passed()) {
      has_news = UpdateActivity() || options_.write_delay() != WriteDelay::kNone;
      look = Deadline::After(look_interval);
    }
    if (check || renew.Passed()) {
      EnsureForLosses(Deadline::After(kSessionRequestTimeout));
      // Sessions are opened on demand, so an unused mount opens none but still learns the members.
      if (Renew() || Current() == SessionId{}) {
        leader_->LearnMembers(Deadline::After(kSessionRequestTimeout));
      }
      renew = Deadline::After(options_.renew_interval);
    } else if (has_news) {
      Renew();
    }
    SendCloses(Current());
  }
}

bool Session::UpdateActivity() {
  if (!options_.report_activity) return false;
  // The first quiet second is news too, and so is the version at the start.
  const auto is_busy = [this] {
    return activity_.recent().operations() > 0 || activity_.waiting_calls() > 0;
  };
  const bool was_busy = is_busy() || !activity_.has_total();
  activity_ = options_.report_activity();
  return was_busy || is_busy();
}

void Session::EnsureForLosses(Deadline deadline) {
  if (!losses_.NextReport(/*at_once=*/false)) return;
  const Result<SessionId> session = Ensure(deadline);
  if (!session)
    LOG_DEBUG("could not open a session to report lost writes cause=\"{}\"", session.error());
}

// An earlier report may be unanswered, and the session may turn out to be lost.
void Session::ReportLastLosses(Deadline deadline) {
  constexpr int kMaxRenewals = 3;
  for (int renewals = 0; losses_.NextReport(/*at_once=*/true); ++renewals) {
    if (renewals == kMaxRenewals || deadline.Passed()) {
      LOG_ERROR(
          "could not report the latest lost writes to the cluster; they are recorded only in this "
          "log");
      return;
    }
    EnsureForLosses(deadline);
    Renew();
  }
}

bool Session::Renew() {
  SessionId session = Current();
  if (session == SessionId{}) return false;
  v1::RenewSessionRequest request;
  if (activity_.has_total()) *request.mutable_activity() = activity_;
  request.set_open_files(opens_.CountInUse());
  if (writable_files_) {
    for (const InodeId file : writable_files_()) request.add_writable_files(file.value);
  }
  if (next_open_check_.Passed()) {
    request.set_held_files(opens_.CountKnown());
    next_open_check_ = Deadline::After(options_.renew_interval / 2);
  }
  request.set_session(session.value);
  if (options_.tls != nullptr) *request.mutable_certificate() = options_.tls->expiry();
  if (options_.troubles != nullptr) {
    for (const std::string& trouble : options_.troubles->Lasting()) {
      request.add_troubles(Printable(trouble));
    }
  }
  if (delegation_->halted()) {
    request.add_troubles(
        "it has lost changes and rejects further changes until `cairn resume` is run");
  } else if (halted_users_.any()) {
    request.add_troubles(fmt::format(
        "it lost changes in a crash, and rejects changes by these users until `cairn resume` is "
        "run: {}",
        absl::StrJoin(halted_users_.List(), ", ")));
  }
  const WriteDelay delay = options_.write_delay();
  request.set_is_loading(load_pacer_.is_loading());
  request.set_keeps_writes(delay != WriteDelay::kNone);
  request.set_drains_backlog(delay == WriteDelay::kDrainsBacklog);
  if (auto loss = losses_.NextReport(/*at_once=*/false)) *request.mutable_loss() = *std::move(loss);
  const BootTime sent = SilenceClockNow();
  auto response = FetchAndSyncClock<v1::RenewSessionResponse>(
      v1::METADATA_RENEW_SESSION, request, Deadline::After(kSessionRequestTimeout));
  if (!response.has_value()) {
    if (response.error().code() == ErrorCode::kUnknownSession) Lost(session);
    return false;
  }
  OnHeard(session, sent);
  const auto& registered = response->registered_files();
  opens_.CloseUnheld(session, std::vector<InodeId>(registered.begin(), registered.end()));
  if (options_.near_full != nullptr) options_.near_full->HeardOfCluster(response->near_full());
  load_pacer_.SetRate(response->load_bytes_per_second());
  if (response->awaits_backlog()) awaits_backlog_until_ = clock_.Now() + timing::kSessionLife / 2;
  if (response->loss_recorded()) losses_.OnReported(request.loss().number());
  if (response->reclaim()) {
    Status reclaimed = OpenAgain(Deadline::After(kSessionRequestTimeout), session);
    if (!reclaimed.ok()) CheckSoon();
    if (after_reclaim_) after_reclaim_();  // An attempt that timed out may still succeed.
  }
  return true;
}

bool Session::SendCloses(SessionId session) {
  v1::CloseRequest request;
  request.set_session(session.value);
  for (InodeId inode : opens_.TakeClosable(kMostCloses)) request.add_inodes(inode.value);
  opens_.AddUnreported(request);
  const std::vector<InodeId> extended = opens_.ClosingExtended();
  for (const InodeId inode : extended) request.add_extended(inode.value);
  if (NamesNoFile(request) || session == SessionId{}) {
    opens_.FinishClose(true);
    return false;
  }
  const Status closed = DeliverCloses(request);
  if (closed.ok()) opens_.OnReported(request);
  // Even a failed request may have ended some intents.
  for (const InodeId ended : extended) leases_->Downgrade(ended, v1::LEASE_READ);
  opens_.FinishClose(closed.ok());
  if (closed.code() == ErrorCode::kUnknownSession) Lost(session);
  return closed.ok();
}

Status Session::DeliverCloses(v1::CloseRequest request) {
  const Deadline deadline = Deadline::After(kSessionRequestTimeout);
  ASSIGN_OR_RETURN(const Delegation::DirectRequest direct, delegation_->Close(request, deadline));
  if (NamesNoFile(request)) return OkStatus();
  std::optional<HeldNumber> number;
  if (request.extended_size() > 0) {
    request.mutable_end_id()->set_session(request.session());
    number.emplace(numbers_, *request.mutable_end_id());
  }
  return internal::StatusOf(
      leader_->Fetch<v1::CloseResponse>(v1::METADATA_CLOSE, request, deadline));
}

}  // namespace cairn::client
