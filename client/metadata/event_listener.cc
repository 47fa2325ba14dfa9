#include "client/metadata/event_listener.h"

#include <pthread.h>

#include <iterator>
#include <utility>

#include "common/backoff.h"

namespace cairn::client {

namespace {
constexpr Duration kWait = std::chrono::seconds(1);        // at the metaserver
constexpr Duration kAnswerTime = std::chrono::seconds(1);  // beyond that
constexpr Duration kRest = std::chrono::milliseconds(50);
}  // namespace

EventListener::EventListener(ChannelPool* channels, LeaderChannel* link, Session* session,
                             MetadataCache* leases, NearFull* near_full, Handlers handlers)
    : channels_(channels),
      leader_(link),
      session_(session),
      leases_(leases),
      near_full_(near_full),
      handlers_(std::move(handlers)) {}

void EventListener::Start() {
  thread_ = std::thread([this] { Run(); });
}

void EventListener::Stop() {
  {
    absl::MutexLock lock(&mu_);
    stopping_ = true;
  }
  if (thread_.joinable()) thread_.join();
  // The last calls are answered when the session is closed, or with their connection.
  absl::MutexLock lock(&mu_);
  auto ended = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return under_way_ == 0; };
  AwaitUntil(mu_, ended, Deadline::After(kWait + kAnswerTime));
}

void EventListener::Answer(v1::RecallAnswer answer) {
  absl::MutexLock lock(&mu_);
  answers_.push_back(std::move(answer));
}

bool EventListener::AwaitReason() {
  absl::MutexLock lock(&mu_);
  auto due = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return stopping_ || !waiting_ || !answers_.empty();
  };
  while (!AwaitUntil(mu_, due, Deadline::After(kWait))) {
  }
  auto ends = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return stopping_; };
  const Duration rest = rest_until_ - SystemClock().Now();
  if (rest > Duration::zero()) AwaitUntil(mu_, ends, Deadline::After(rest));
  return !stopping_;
}

void EventListener::Run() {
  pthread_setname_np(pthread_self(), "client-listener");
  while (AwaitReason()) {
    Sent sent;
    sent.session = session_->Current();
    Duration wait = kWait;
    {
      absl::MutexLock lock(&mu_);
      sent.answers = std::exchange(answers_, {});
      if (sent.session == SessionId{}) {  // what was recalled is gone with it
        rest_until_ = SystemClock().Now() + kRest;
        continue;
      }
      sent.serial = ++serial_;
      waiting_ = true;
      ++under_way_;
      if (hurry_) wait = Duration::zero();
    }
    Send(std::move(sent), wait);
  }
}

void EventListener::Send(Sent sent, Duration wait) {
  v1::ListenRequest request;
  request.set_session(sent.session.value);
  request.set_wait_ms(
      static_cast<uint32_t>(std::chrono::duration_cast<std::chrono::milliseconds>(wait).count()));
  for (const v1::RecallAnswer& answer : sent.answers) *request.add_answers() = answer;
  sent.at = SystemClock().Now();
  channels_->Get(leader_->LeaderAddress())
      ->CallAsync(v1::METADATA_LISTEN, request, {}, Deadline::After(wait + kAnswerTime),
                  [this, sent = std::move(sent)](const Result<RawReply>& reply) {
                    Heard(sent, reply);
                    absl::MutexLock lock(&mu_);
                    --under_way_;
                  });
}

void EventListener::Heard(const Sent& sent, const Result<RawReply>& reply) {
  Result<v1::ListenResponse> news =
      reply.has_value() ? reply->Parse<v1::ListenResponse>() : Fail(reply.error());
  if (!news.has_value()) return Failed(sent, news.error());
  Take(*news);  // before leases that had run out are good again
  bool missed = false;
  {
    absl::MutexLock lock(&mu_);
    missed = missed_;
  }
  if (missed && handlers_.missed_recalls) handlers_.missed_recalls();
  // One that does not know what this mount holds open has to be told first.
  const bool renewed = !news->reclaim() && leases_->Renew(sent.at, news->term());
  if (news->reclaim()) session_->CheckSoon();
  if (near_full_ != nullptr) near_full_->HeardOfCluster(news->near_full());
  {
    absl::MutexLock lock(&mu_);
    if (sent.serial == serial_) waiting_ = false;
    hurry_ = !renewed;
    missed_ = !renewed;
    if (news->reclaim()) rest_until_ = SystemClock().Now() + kRest;
  }
}

// Nobody may know of the leases to read any more; recalls that were answered in vain come again.
void EventListener::Failed(const Sent& sent, const Status& status) {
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
  rest_until_ = SystemClock().Now() + kRest;
  if (sent.serial == serial_) waiting_ = false;
}

void EventListener::Take(const v1::ListenResponse& news) {
  for (const v1::Recall& recall : news.recalls()) handlers_.recalled(recall);
  if (news.locks().empty() || !handlers_.locks_decided) return;
  handlers_.locks_decided({news.locks().begin(), news.locks().end()});
}

}  // namespace cairn::client
