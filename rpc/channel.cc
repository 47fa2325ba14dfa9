#include "rpc/channel.h"

#include <algorithm>
#include <atomic>
#include <deque>
#include <thread>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "common/await.h"
#include "common/call_trace.h"
#include "common/logging.h"
#include "rpc/connection.h"
#include "rpc/dial.h"
#include "rpc/hello.h"
#include "rpc/poller.h"
#include "rpc/refusal_log.h"

namespace cairn {
namespace {

constexpr Duration kFirstBackOff = std::chrono::milliseconds(100);
constexpr Duration kLongestBackOff = std::chrono::milliseconds(500);
// A connect that took so long and failed says something about the server, not about a hasty caller.
constexpr Duration kLongEnough = std::chrono::seconds(1);
// After a failure, a shorter connect_timeout is extended to this for the TLS handshake. Otherwise a
// busy or distant server would never be reached.
constexpr Duration kSlowHandshakeTime = std::chrono::seconds(2);

class FrameChannel final : public Channel, public std::enable_shared_from_this<FrameChannel> {
 public:
  FrameChannel(Address address, ChannelOptions options, std::shared_ptr<Poller> poller)
      : address_(std::move(address)),
        name_(address_.ToString()),
        options_(std::move(options)),
        poller_(std::move(poller)) {
    options_.hello = WithVersions(options_.hello);
  }
  ~FrameChannel() override { Close(); }

  Result<RawReply> CallRaw(v1::Method method, const google::protobuf::MessageLite& request,
                           Payload payload, Deadline deadline) override {
    return TryCall(method, request, std::move(payload), deadline).reply;
  }

  Attempt TryCall(v1::Method method, const google::protobuf::MessageLite& request, Payload payload,
                  Deadline deadline) override {
    const ScopedWait waiting(options_.hello.wanted_server() == 0 ? WaitCause::kMetaserver
                                                                 : WaitCause::kChunkserver);
    const Status turn = AwaitQueued(deadline);
    const Result<ConnectionPointer> connection = turn.ok() ? Connected(deadline) : Fail(turn);
    if (!connection.has_value()) return {Fail(connection.error()), /*may_have_arrived=*/false};
    return {(*connection)->Call(method, request, std::move(payload), deadline)};
  }

  void CallAsync(v1::Method method, const google::protobuf::MessageLite& request, Payload payload,
                 Deadline deadline, Callback done) override {
    const Result<ConnectionPointer> connection = ConnectedAtOnce(deadline);
    if (!connection.has_value()) return done(Fail(connection.error()));
    if (*connection == nullptr) {
      return Enqueue({method, CopyOf(request), std::move(payload), deadline, std::move(done)});
    }
    (*connection)->CallAsync(method, request, std::move(payload), deadline, std::move(done));
  }

  std::optional<Result<RawReply>> CallOrDetach(v1::Method method,
                                               const google::protobuf::MessageLite& request,
                                               Deadline deadline, Deadline patience,
                                               Callback late) override {
    const Result<ConnectionPointer> connection = ConnectedAtOnce(deadline);
    if (!connection.has_value()) return Result<RawReply>(Fail(connection.error()));
    if (*connection != nullptr) {
      return (*connection)->CallOrDetach(method, request, deadline, patience, std::move(late));
    }
    Enqueue({method, CopyOf(request), {}, deadline, std::move(late)});
    return std::nullopt;
  }

  const Address& address() const override { return address_; }

  v1::Hello peer() const override {
    absl::MutexLock lock(&mu_);
    if (connection_ != nullptr && connection_->saw_hello()) return connection_->peer_hello();
    return last_peer_;
  }

  Duration round_trip() const override { return round_trip_; }

  LinkState link_state() const override {
    absl::ReleasableMutexLock lock(&mu_);
    const ConnectionPointer connection = connection_;
    if (connection == nullptr) return {.has_calls = connecting_ || SystemClock().Now() < retry_at_};
    lock.Release();
    LinkState state = ReadLinkState(connection->descriptor());
    state.has_calls = connection->HasCalls();
    state.is_inside_frame = connection->is_inside_frame();
    return state;
  }

  void PinCluster(const std::string& cluster_id) override {
    absl::MutexLock lock(&mu_);
    first_cluster_ = cluster_id;
  }

  void Close() override {
    std::shared_ptr<Connection> connection;
    std::thread connector;
    {
      absl::MutexLock lock(&mu_);
      closed_ = true;
      connector = std::move(connector_);
      connection = std::move(connection_);
      connection_ = nullptr;
      changed_.SignalAll();
    }
    if (connection != nullptr) {
      connection->Break(Status::Error(ErrorCode::kCancelled, "the channel to {} is closed", name_));
    }
    if (connector.joinable()) connector.join();
  }

 private:
  using ConnectionPointer = std::shared_ptr<Connection>;

  struct QueuedCall {
    v1::Method method;
    std::unique_ptr<google::protobuf::MessageLite> request;
    Payload payload;
    Deadline deadline;
    Callback done;
  };

  static std::unique_ptr<google::protobuf::MessageLite> CopyOf(
      const google::protobuf::MessageLite& message) {
    std::unique_ptr<google::protobuf::MessageLite> copy(message.New());
    copy->CheckTypeAndMergeFrom(message);
    return copy;
  }

  bool IsLinkBusy() const { return options_.is_link_busy && options_.is_link_busy(); }
  Duration Silence() const { return IsLinkBusy() ? timing::kSessionLife : options_.silence; }
  Result<ConnectionPointer> Connected(Deadline deadline);
  // Returns null if the call has to queue up for the background.
  Result<ConnectionPointer> ConnectedAtOnce(Deadline deadline);
  void Enqueue(QueuedCall call);
  void SendQueued();
  Status AwaitQueued(Deadline deadline);
  void Forget(const ConnectionPointer& broken);
  Result<ConnectionPointer> Connect(Deadline deadline);
  Result<ConnectionPointer> TryToConnect(Deadline deadline, Duration handshake_grace);
  Duration HandshakeGrace(Deadline deadline) const;
  Status ConnectFault(Deadline deadline);
  void WatchIdleness() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void CloseIfIdle();
  void NoteFailure(const Status& why) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const Address address_;
  const std::string name_;
  ChannelOptions options_;
  const std::shared_ptr<Poller> poller_;
  std::atomic<Duration> round_trip_{Duration::zero()};

  mutable absl::Mutex mu_;
  absl::CondVar changed_;
  ConnectionPointer connection_ ABSL_GUARDED_BY(mu_);
  bool connecting_ ABSL_GUARDED_BY(mu_) = false;
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
  bool is_watched_ ABSL_GUARDED_BY(mu_) = false;  // CloseIfIdle() is due.
  bool was_used_ ABSL_GUARDED_BY(mu_) = false;    // since its last look
  std::deque<QueuedCall> queued_ ABSL_GUARDED_BY(mu_);
  bool sends_queued_ ABSL_GUARDED_BY(mu_) = false;  // Later calls must not overtake those.
  std::thread connector_ ABSL_GUARDED_BY(mu_);
  v1::Hello last_peer_ ABSL_GUARDED_BY(mu_);
  std::string first_cluster_ ABSL_GUARDED_BY(mu_);  // pinned, or the first that a peer named
  // Until then calls fail at once with last_failure_: a dead server must not cost every call a
  // connect timeout.
  BootTime retry_at_ ABSL_GUARDED_BY(mu_){};
  Duration back_off_ ABSL_GUARDED_BY(mu_) = kFirstBackOff;
  Status last_failure_ ABSL_GUARDED_BY(mu_);
};

Result<FrameChannel::ConnectionPointer> FrameChannel::Connected(Deadline deadline) {
  while (true) {
    ConnectionPointer current;
    {
      absl::MutexLock lock(&mu_);
      while (connecting_ && !closed_) {
        WaitAWhile(changed_, mu_, deadline);
        if (connecting_ && deadline.Passed()) {
          return Fail(ErrorCode::kDeadlineExceeded, "timed out connecting to {}", name_);
        }
      }
      if (closed_) return Fail(ErrorCode::kCancelled, "the channel to {} is closed", name_);
      current = connection_;
      was_used_ = true;
      if (current == nullptr) {
        if (SystemClock().Now() < retry_at_) return Fail(last_failure_);
        connecting_ = true;
      }
    }
    if (current == nullptr) return Connect(deadline);
    current->GiveUpAfter(Silence());
    if (current->Usable()) return current;
    Forget(current);
  }
}

Result<FrameChannel::ConnectionPointer> FrameChannel::ConnectedAtOnce(Deadline deadline) {
  // A connect to a UNIX socket succeeds or fails at once.
  if (!options_.connects_in_background || !address_.unix_path.empty()) return Connected(deadline);
  while (true) {
    ConnectionPointer current;
    {
      absl::MutexLock lock(&mu_);
      if (sends_queued_) return nullptr;
      current = connection_;
      was_used_ = true;
      if (current == nullptr && SystemClock().Now() < retry_at_) return Fail(last_failure_);
    }
    if (current != nullptr) current->GiveUpAfter(Silence());
    if (current == nullptr || current->Usable()) return current;
    Forget(current);
  }
}

void FrameChannel::Enqueue(QueuedCall call) {
  absl::ReleasableMutexLock lock(&mu_);
  if (closed_) {
    lock.Release();
    return call.done(Fail(ErrorCode::kCancelled, "the channel to {} is closed", name_));
  }
  queued_.push_back(std::move(call));
  if (std::exchange(sends_queued_, true)) return;
  // The earlier thread has given up the lock for the last time, so it is about to end.
  if (connector_.joinable()) connector_.join();
  connector_ = std::thread([this] { SendQueued(); });
  (void)pthread_setname_np(connector_.native_handle(), "rpc-connect");
}

void FrameChannel::SendQueued() {
  while (true) {
    absl::ReleasableMutexLock lock(&mu_);
    sends_queued_ = !queued_.empty();
    if (!sends_queued_) return changed_.SignalAll();
    QueuedCall call = std::move(queued_.front());
    queued_.pop_front();
    lock.Release();
    const Result<ConnectionPointer> connection = Connected(call.deadline);
    if (!connection.has_value()) {
      call.done(Fail(connection.error()));
      continue;
    }
    (*connection)
        ->CallAsync(call.method, *call.request, std::move(call.payload), call.deadline,
                    std::move(call.done));
  }
}

Status FrameChannel::AwaitQueued(Deadline deadline) {
  if (!options_.connects_in_background) return OkStatus();
  absl::MutexLock lock(&mu_);
  while (sends_queued_ && !closed_) {
    if (deadline.Passed()) {
      return Status::Error(ErrorCode::kDeadlineExceeded, "timed out connecting to {}", name_);
    }
    WaitAWhile(changed_, mu_, deadline);
  }
  return OkStatus();
}

void FrameChannel::Forget(const ConnectionPointer& broken) {
  absl::MutexLock lock(&mu_);
  if (connection_ != broken) return;
  if (broken->saw_hello()) {
    last_peer_ = broken->peer_hello();
    if (first_cluster_.empty()) first_cluster_ = last_peer_.cluster_id();
    back_off_ = kFirstBackOff;
  } else {
    NoteFailure(broken->broken_because());
  }
  connection_ = nullptr;
}

Duration FrameChannel::HandshakeGrace(Deadline deadline) const {
  absl::MutexLock lock(&mu_);
  const bool has_failed = back_off_ != kFirstBackOff;
  const Duration grace = std::min(kSlowHandshakeTime, deadline.Left()) - options_.connect_timeout;
  return has_failed ? std::max(grace, Duration::zero()) : Duration::zero();
}

Result<FrameChannel::ConnectionPointer> FrameChannel::TryToConnect(Deadline deadline,
                                                                   Duration handshake_grace) {
  RETURN_IF_ERROR(ConnectFault(deadline));
  ASSIGN_OR_RETURN(auto stream, Dial(address_, options_.tls.get(), options_.resolver, deadline,
                                     handshake_grace));
  if (stream->tls_peer().speaks_grpc) {
    // An address from the cluster map is not a mistake: the port may have passed to another server.
    const bool from_map = options_.hello.wanted_server() != 0;
    return Fail(from_map ? ErrorCode::kUnavailable : ErrorCode::kWrongPort, "{} is a gRPC port: {}",
                name_, kPortsExplained);
  }
  round_trip_ = stream->RoundTrip();
  v1::Hello hello = options_.hello;
  // A mount makes its first channels before it knows its cluster. They must not lead it into
  // another one at the same address, where its inode and session numbers mean something else.
  if (hello.role() == v1::ROLE_CLIENT && hello.cluster_id().empty()) {
    absl::MutexLock lock(&mu_);
    hello.set_cluster_id(first_cluster_);
  }
  auto connection = std::make_shared<Connection>(
      std::move(stream), Connection::Options{name_, hello, poller_, options_.faults});
  connection->GiveUpAfter(Silence());
  RETURN_IF_ERROR(connection->Start());
  return connection;
}

// REQUIRES: connecting_ was set by this thread.
Result<FrameChannel::ConnectionPointer> FrameChannel::Connect(Deadline deadline) {
  const BootTime began = SystemClock().Now();
  bool in_a_hurry = deadline.Left() < std::min<Duration>(options_.connect_timeout, kLongEnough);
  bool own_limit = deadline.Left() < options_.connect_timeout;
  const Result<ConnectionPointer> connection = TryToConnect(
      own_limit ? deadline : Deadline::After(options_.connect_timeout), HandshakeGrace(deadline));
  const bool tells = connection.has_value() || !in_a_hurry || !deadline.Passed();
  if (tells && options_.on_connect) {
    options_.on_connect(address_, internal::StatusOf(connection), began);
  }

  absl::MutexLock lock(&mu_);
  connecting_ = false;
  changed_.SignalAll();
  if (closed_) return Fail(ErrorCode::kCancelled, "the channel to {} is closed", name_);
  if (connection.has_value()) {
    connection_ = *connection;
    WatchIdleness();
  } else if (!tells) {
    // Says more about the caller than about the server: the next one tries for itself.
    return Fail(ErrorCode::kDeadlineExceeded, "{}", connection.error().message());
  } else {
    NoteFailure(connection.error());
  }
  return connection;
}

void FrameChannel::WatchIdleness() {
  if (options_.idle_life == Duration::zero() || std::exchange(is_watched_, true)) return;
  poller_->RunAt(SystemClock().Now() + options_.idle_life, [weak = weak_from_this()] {
    if (const std::shared_ptr<FrameChannel> self = weak.lock()) self->CloseIfIdle();
  });
}

// Nobody has asked for the connection during a whole period, so nobody is about to send on it.
void FrameChannel::CloseIfIdle() {
  absl::ReleasableMutexLock lock(&mu_);
  is_watched_ = false;
  if (connection_ == nullptr) return;
  if (std::exchange(was_used_, false) || connection_->HasCalls()) return WatchIdleness();
  const ConnectionPointer current = std::exchange(connection_, nullptr);
  if (current->saw_hello()) last_peer_ = current->peer_hello();
  if (first_cluster_.empty()) first_cluster_ = last_peer_.cluster_id();
  lock.Release();
  current->Break(Status::Error(ErrorCode::kUnavailable, "the connection to {} was idle", name_));
}

Status FrameChannel::ConnectFault(Deadline deadline) {
  if (options_.faults == nullptr) return OkStatus();
  auto rule = options_.faults->Match(FaultOperation::kConnect, name_);
  if (!rule.has_value()) return OkStatus();
  if (rule->kind == FaultKind::kDelay) {
    std::this_thread::sleep_for(rule->delay);
    return OkStatus();
  }
  // A dropped connect is silence until the time is up.
  if (rule->kind == FaultKind::kDrop) std::this_thread::sleep_for(deadline.Left());
  return Status::Error(ErrorCode::kUnavailable, "connect to {}: refused by a fault rule", name_);
}

void FrameChannel::NoteFailure(const Status& why) {
  LOG_DEBUG("connection failed peer={} cause={}", name_, why.ToString());
  if (IsHandshakeRefusal(why.code())) LogRefusal("connection failed cause=" + why.message());
  last_failure_ = why;
  retry_at_ = SystemClock().Now() + back_off_;
  back_off_ = std::min(back_off_ * 2, kLongestBackOff);
}

}  // namespace

std::shared_ptr<Channel> MakeChannel(Address address, ChannelOptions options,
                                     std::shared_ptr<Poller> poller) {
  return std::make_shared<FrameChannel>(std::move(address), std::move(options), std::move(poller));
}

}  // namespace cairn
