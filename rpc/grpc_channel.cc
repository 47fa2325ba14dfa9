#include "rpc/grpc_channel.h"

#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <utility>

#include "rpc/grpc_credentials.h"
#include "rpc/grpc_deadline.h"
#include "rpc/grpc_probe.h"
#include "rpc/grpc_status.h"
#include "rpc/tls_credentials.h"

namespace cairn {

namespace {
constexpr Duration kConnectPatience = std::chrono::seconds(1);
// The outcome of a probe is believed for this long.
constexpr Duration kProbePeriod = std::chrono::seconds(1);
// A probe makes two handshakes, which take long on an overloaded host.
constexpr Duration kLongestProbe = std::chrono::seconds(3);

// A peer whose host acknowledges nothing for so long is connected to anew. TCP itself would repeat
// at intervals that double up to two minutes, and notice as late that the network is back.
constexpr int kUnheardMilliseconds = 2000;
// Only with some time for pings does gRPC limit the time without acknowledgement. Servers cut off
// those who ping more than every five minutes.
constexpr int kPingMilliseconds = 600'000;

grpc::ChannelArguments Arguments(bool tls) {
  grpc::ChannelArguments arguments;
  if (tls) arguments.SetSslTargetNameOverride(kMetaserverDnsName);
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 100);
  // Despite its name: how long one attempt to connect may take. TCP repeats a lost SYN after 1, 3
  // and 7 s; with a new attempt every 2 s there is one each second.
  arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, 2000);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 1000);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, kPingMilliseconds);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, kUnheardMilliseconds);
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  // A cluster is never behind the web proxy that http_proxy names.
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetMaxReceiveMessageSize(kMaxGrpcMessageSize);
  arguments.SetMaxSendMessageSize(kMaxGrpcMessageSize);
  return arguments;
}

// Tells whether the peer accepted the TCP connection but no call could be sent over it.
bool FailedInHandshake(const grpc::Status& status) {
  const std::string text = status.error_message();
  const auto says = [&](const char* words) { return text.find(words) != std::string::npos; };
  return text.starts_with("failed to connect") &&
         (says("Socket closed") || says("Ssl handshake failed"));
}

// A channel of gRPC, which keeps the credentials that it was made with. Thread-safe.
class GrpcConnection {
 public:
  GrpcConnection(const Address& address, const TlsContext* tls)
      : address_(address),
        peer_(address.ToString()),
        tls_(tls),
        credentials_(tls == nullptr ? nullptr : tls->credentials()),
        channel_(grpc::CreateCustomChannel("dns:///" + peer_,
                                           GrpcChannelCredentials(credentials_.get()),
                                           Arguments(tls != nullptr))),
        stub_(std::make_unique<grpc::GenericStub>(channel_)) {}

  bool IsOutdated() const { return tls_ != nullptr && tls_->credentials() != credentials_; }

  Status Call(const std::string& method, const google::protobuf::MessageLite& request,
              google::protobuf::MessageLite& response, Deadline deadline) {
    RETURN_IF_ERROR(AwaitConnection(deadline));
    grpc::ClientContext context;
    context.set_deadline(GrpcTimeAfter(deadline.Left()));
    grpc::Slice body(request.SerializeAsString());
    grpc::ByteBuffer answer;
    const grpc::Status status = Exchange(context, method, grpc::ByteBuffer(&body, 1), answer);
    if (tls_ != nullptr && FailedInHandshake(status)) {
      // The first probe has run out of time. The peer is there, so it is worth the rest.
      RETURN_IF_ERROR(ProbeForRefusal(
          address_, *tls_, Deadline::After(std::min<Duration>(deadline.Left(), kLongestProbe))));
    }
    RETURN_IF_ERROR(NameCertificate(FromGrpc(status, context, method + " at " + peer_)));
    ASSIGN_OR_RETURN(const grpc::Slice bytes, Flatten(answer));
    if (!response.ParseFromArray(bytes.begin(), static_cast<int>(bytes.size()))) {
      return Status::Error(ErrorCode::kCorruption, "cannot parse the response from {} to {}", peer_,
                           method);
    }
    return OkStatus();
  }

 private:
  // A connection is only made while somebody polls for it, and a call that fails at once does not.
  // Fails only if the handshake is refused; the call itself reports every other failure.
  Status AwaitConnection(Deadline deadline) {
    grpc_connectivity_state state = channel_->GetState(true);
    if (state == GRPC_CHANNEL_READY) return OkStatus();
    // The caller decides how often to try. gRPC's own rests grow, to two minutes for names that
    // could not be resolved.
    if (state == GRPC_CHANNEL_TRANSIENT_FAILURE) {
      grpc::experimental::ChannelResetConnectionBackoff(channel_.get());
    }
    const Deadline patience =
        Deadline::After(std::min<Duration>(deadline.Left() / 2, kConnectPatience));
    while (state != GRPC_CHANNEL_READY) {
      if (state == GRPC_CHANNEL_TRANSIENT_FAILURE) RETURN_IF_ERROR(FindRefusal(deadline));
      if (!channel_->WaitForStateChange(state, GrpcTimeAfter(patience.Left()))) break;
      state = channel_->GetState(true);
    }
    return OkStatus();
  }

  // Leaves most of the caller's time to gRPC's own next attempt.
  Status FindRefusal(Deadline deadline) {
    if (tls_ == nullptr) return OkStatus();
    {
      absl::MutexLock lock(&mu_);
      if (!next_probe_.Passed()) return refusal_;
      next_probe_ = Deadline::After(kProbePeriod);
    }
    const Status found = ProbeForRefusal(
        address_, *tls_, Deadline::After(std::min<Duration>(deadline.Left() / 4, kLongestProbe)));
    absl::MutexLock lock(&mu_);
    next_probe_ = Deadline::After(kProbePeriod);
    refusal_ = found;
    return refusal_;
  }

  // A server that refuses a role does not know which file the certificate came from.
  Status NameCertificate(const Status& answer) const {
    if (answer.code() != ErrorCode::kPermission || credentials_ == nullptr ||
        MayActAs(credentials_->identity.role, v1::ROLE_ADMIN)) {
      return answer;
    }
    return Status::Error(answer.code(), "{}: {}", credentials_->certificate.path, answer.message());
  }

  // A completion queue of its own: the caller's thread does the polling and nobody is woken. It
  // ends by the deadline in `context`.
  grpc::Status Exchange(grpc::ClientContext& context, const std::string& method,
                        const grpc::ByteBuffer& request, grpc::ByteBuffer& answer) {
    grpc::CompletionQueue queue;
    grpc::Status status;
    auto call = stub_->PrepareUnaryCall(&context, method, request, &queue);
    call->StartCall();
    call->Finish(&answer, &status, this);
    void* tag = nullptr;
    bool ok = false;
    CAIRN_CHECK(queue.Next(&tag, &ok) && tag == this);
    return status;
  }

  const Address address_;
  const std::string peer_;
  const TlsContext* const tls_;
  const std::shared_ptr<const TlsCredentials> credentials_;
  const std::shared_ptr<grpc::Channel> channel_;
  const std::unique_ptr<grpc::GenericStub> stub_;
  absl::Mutex mu_;
  Deadline next_probe_ ABSL_GUARDED_BY(mu_) = Deadline::After(Duration::zero());
  Status refusal_ ABSL_GUARDED_BY(mu_);
};

// Connects anew after the credentials were reloaded. Calls under way end on the old connection.
class GrpcChannelImpl final : public GrpcChannel {
 public:
  GrpcChannelImpl(Address address, std::shared_ptr<const TlsContext> tls)
      : address_(std::move(address)),
        tls_(std::move(tls)),
        connection_(std::make_shared<GrpcConnection>(address_, tls_.get())) {}

  Status Call(const std::string& method, const google::protobuf::MessageLite& request,
              google::protobuf::MessageLite& response, Deadline deadline) override {
    return Current()->Call(method, request, response, deadline);
  }

 private:
  std::shared_ptr<GrpcConnection> Current() {
    absl::MutexLock lock(&mu_);
    if (connection_->IsOutdated()) {
      connection_ = std::make_shared<GrpcConnection>(address_, tls_.get());
    }
    return connection_;
  }

  const Address address_;
  const std::shared_ptr<const TlsContext> tls_;
  absl::Mutex mu_;
  std::shared_ptr<GrpcConnection> connection_ ABSL_GUARDED_BY(mu_);
};
}  // namespace

std::unique_ptr<GrpcChannel> GrpcChannel::Make(const Address& address,
                                               std::shared_ptr<const TlsContext> tls) {
  return std::make_unique<GrpcChannelImpl>(address, std::move(tls));
}

}  // namespace cairn
