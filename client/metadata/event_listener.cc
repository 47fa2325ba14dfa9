#include "client/metadata/event_listener.h"

#include <pthread.h>

#include <iterator>
#include <utility>

#include "client/metadata/delegation.h"
#include "common/backoff.h"
#include "common/cluster_version.h"

namespace cairn::client {

namespace {
// The metaserver holds a request this long.
constexpr Duration kWait = std::chrono::seconds(1);
constexpr Duration kAnswerTime = std::chrono::seconds(1);  // The reply may take this much longer.
constexpr Duration kListenRetryDelay = std::chrono::milliseconds(50);
constexpr int kEvictedPerRequest = 1000;
}  // namespace

EventListener::EventListener(ChannelPool* channels, LeaderChannel* leader, Session* session,
                             MetadataCache* leases, NearFull* near_full, Handlers handlers)
    : channels_(channels),
      leader_(leader),
      session_(session),
      leases_(leases),
      near_full_(near_full),
      handlers_(std::move(handlers)) {}

void EventListener::Start() {
  if (!thread_.joinable()) thread_ = std::thread([this] { Run(); });
}

void EventListener::HoldRecalls() {
  absl::MutexLock lock(&mu_);
  held_recalls_.emplace();
}

void EventListener::ReleaseRecalls() {
  absl::ReleasableMutexLock lock(&mu_);
  const auto recalls = std::exchange(held_recalls_, std::nullopt);
  lock.Release();
  for (const v1::Recall& recall : recalls.value_or(std::vector<v1::Recall>()))
    handlers_.recalled(recall);
}

bool EventListener::Hold(const v1::Recall& recall) {
  absl::MutexLock lock(&mu_);
  if (held_recalls_) held_recalls_->push_back(recall);
  return held_recalls_.has_value();
}

void EventListener::Stop() {
  {
    absl::MutexLock lock(&mu_);
    stopping_ = true;
  }
  if (thread_.joinable()) thread_.join();
  // The last requests end when the session or their connection is closed.
  absl::MutexLock lock(&mu_);
  auto ended = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return in_flight_ == 0; };
  AwaitUntil(mu_, ended, Deadline::After(kWait + kAnswerTime));
}

void EventListener::Answer(v1::RecallAnswer answer) {
  absl::MutexLock lock(&mu_);
  answers_.push_back(std::move(answer));
}

bool EventListener::AwaitNextRequest() {
  absl::MutexLock lock(&mu_);
  auto due = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return stopping_ || (dispatching_ == 0 && (!waiting_ || !answers_.empty()));
  };
  while (!AwaitUntil(mu_, due, Deadline::After(kWait))) {
  }
  auto ends = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return stopping_; };
  const Duration delay = retry_at_ - SystemClock().Now();
  if (delay > Duration::zero()) AwaitUntil(mu_, ends, Deadline::After(delay));
  return !stopping_;
}

void EventListener::Run() {
  pthread_setname_np(pthread_self(), "client-listener");
  while (AwaitNextRequest()) {
    Sent sent;
    sent.session = session_->Current();
    Duration wait = kWait;
    {
      absl::MutexLock lock(&mu_);
      sent.answers = std::exchange(answers_, {});
      if (sent.session == SessionId{}) {  // The recalled leases ended with the session.
        retry_at_ = SystemClock().Now() + kListenRetryDelay;
        continue;
      }
      sent.serial = ++serial_;
      waiting_ = true;
      ++in_flight_;
      if (hurry_) wait = Duration::zero();
    }
    Send(std::move(sent), wait);
  }
}

// The reply recalls these leases at once. A request with answers takes only a full batch, or each
// few evictions would cost a round trip.
void EventListener::AddEvicted(v1::ListenRequest& request) {
  const size_t least = request.answers().empty() ? 1 : kEvictedPerRequest;
  const std::vector<InodeId> evicted = leases_->TakeEvicted(least, kEvictedPerRequest);
  if (session_->cluster_version() < kSmallFilesClusterVersion) return;
  for (const InodeId inode : evicted) {
    if (!handlers_.is_in_use || !handlers_.is_in_use(inode)) request.add_evicted(inode.value);
  }
}

void EventListener::Send(Sent sent, Duration wait) {
  v1::ListenRequest request;
  request.set_session(sent.session.value);
  request.set_wait_ms(
      static_cast<uint32_t>(std::chrono::duration_cast<std::chrono::milliseconds>(wait).count()));
  for (const v1::RecallAnswer& answer : sent.answers) *request.add_answers() = answer;
  AddEvicted(request);
  if (handlers_.before_request) handlers_.before_request(request);
  sent.at = SystemClock().Now();
  sent.at_by_silence_clock = session_->SilenceClockNow();
  channels_->Get(leader_->LeaderAddress())
      ->CallAsync(v1::METADATA_LISTEN, request, {}, Deadline::WithoutProgress(wait + kAnswerTime),
                  [this, sent = std::move(sent)](const Result<RawReply>& reply) {
                    {
                      absl::MutexLock lock(&mu_);
                      ++dispatching_;
                    }
                    OnReply(sent, reply);
                    absl::MutexLock lock(&mu_);
                    --dispatching_;
                    --in_flight_;
                  });
}

void EventListener::OnReply(const Sent& sent, const Result<RawReply>& reply) {
  Result<v1::ListenResponse> response =
      reply.has_value() ? reply->Parse<v1::ListenResponse>() : Fail(reply.error());
  if (!response.has_value()) return OnFailure(sent, response.error());
  session_->OnHeard(sent.session, sent.at_by_silence_clock);
  session_->allowances().Hear(sent.session, response->quotas());
  session_->delegation().OnListenReply(sent.session, response->may_delegate());
  session_->OnLeaderFeatures(response->cluster_version(), response->may_open_under_lease());
  session_->set_may_inline_journals(response->may_inline_journals());
  leases_->lapses().OnReply(sent.at, response->term());
  DispatchEvents(*response);  // Recalls must take effect before expired leases become valid again.
  bool missed = false;
  {
    absl::MutexLock lock(&mu_);
    missed = missed_;
  }
  missed = missed || !leases_->IsRenewed();  // The leader takes the leases of a silent reader.
  if (missed && handlers_.missed_recalls) handlers_.missed_recalls();
  // A metaserver that asks for a reclaim must first learn which files this mount holds open.
  const bool renewed = !response->reclaim() && leases_->Renew(sent.at, response->term());
  if (response->reclaim()) session_->CheckSoon();
  if (near_full_ != nullptr) near_full_->HeardOfCluster(response->near_full());
  {
    absl::MutexLock lock(&mu_);
    if (sent.serial == serial_) waiting_ = false;
    hurry_ = !renewed;
    missed_ = !renewed;
    if (response->reclaim()) retry_at_ = SystemClock().Now() + kListenRetryDelay;
  }
}

// Drops the read leases, because the leader may no longer know of them, and queues the recall
// answers of the failed request again.
void EventListener::OnFailure(const Sent& sent, const Status& status) {
  if (status.code() == ErrorCode::kUnknownSession) {
    session_->Lost(sent.session);
  } else {
    session_->CheckSoon();
  }
  leases_->DropReadLeases();
  absl::MutexLock lock(&mu_);
  answers_.insert(answers_.end(), sent.answers.begin(), sent.answers.end());
  hurry_ = true;
  missed_ = true;
  retry_at_ = SystemClock().Now() + kListenRetryDelay;
  if (sent.serial == serial_) waiting_ = false;
}

void EventListener::DispatchEvents(const v1::ListenResponse& response) {
  for (const v1::Recall& recall : response.recalls()) {
    if (!recall.delegation()) {
      if (!Hold(recall)) handlers_.recalled(recall);
    } else {
      session_->delegation().OnRecall(InodeId(recall.inode()));
    }
  }
  if (!response.recalled_allowances().empty() && handlers_.allowances_recalled) {
    bool has_charges = false;
    for (const uint64_t quota : response.recalled_allowances()) {
      has_charges = session_->allowances().OnRecall({quota}) || has_charges;
    }
    handlers_.allowances_recalled(has_charges);
  }
  if (handlers_.replied) handlers_.replied(response);
  if (response.locks().empty() || !handlers_.locks_decided) return;
  handlers_.locks_decided({response.locks().begin(), response.locks().end()});
}

}  // namespace cairn::client
