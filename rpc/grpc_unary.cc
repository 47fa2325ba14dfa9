#include "rpc/grpc_unary.h"

#include <grpc/grpc_security_constants.h>

#include <algorithm>
#include <atomic>
#include <string>
#include <utility>

#include "rpc/grpc_deadline.h"
#include "rpc/grpc_handover.h"
#include "rpc/grpc_status.h"
#include "rpc/refusal_log.h"
#include "rpc/roles.h"

namespace cairn {

namespace {
constexpr Duration kLongestCall = std::chrono::seconds(60);  // for clients that name no deadline

Deadline DeadlineOf(const grpc::ServerContextBase& context) {
  return Deadline::After(
      std::clamp(TimeUntil(context.raw_deadline()), Duration::zero(), kLongestCall));
}

std::vector<std::string> PropertyValues(const grpc::AuthContext& peer, const char* property) {
  std::vector<std::string> values;
  for (const grpc::string_ref& value : peer.FindPropertyValues(property)) {
    values.emplace_back(value.data(), value.size());
  }
  return values;
}

// Whoever claims it first finishes the call: the handler, or the reactor when the client is gone.
// The reactor and its context live until then.
class Claim {
 public:
  bool Take() { return !taken_.exchange(true); }

 private:
  std::atomic<bool> taken_{false};
};

class UnaryReactor final : public grpc::ServerGenericBidiReactor {
 public:
  UnaryReactor(const Dispatcher& dispatcher, v1::Method method,
               grpc::GenericCallbackServerContext& context)
      : dispatcher_(dispatcher), method_(method), context_(context) {
    StartRead(&request_);
    NoteReactorConstructed(this);
  }

  void OnReadDone(bool ok) override;
  void OnCancel() override {
    NoteReactorCallback(this);
    if (claim_->Take())
      Finish(grpc::Status(grpc::StatusCode::CANCELLED, "the client disconnected"));
  }
  void OnDone() override { DeleteReactor(this); }

  // REQUIRES: the caller took the claim.
  void Succeed(const google::protobuf::MessageLite& response) {
    const std::string bytes = response.SerializeAsString();
    grpc::Slice slice(bytes);
    response_ = grpc::ByteBuffer(&slice, 1);
    StartWriteAndFinish(&response_, grpc::WriteOptions(), grpc::Status::OK);
  }
  void Refuse(const Status& status) { Finish(ToGrpc(status, context_)); }

 private:
  const Dispatcher& dispatcher_;
  const v1::Method method_;
  grpc::GenericCallbackServerContext& context_;
  const std::shared_ptr<Claim> claim_ = std::make_shared<Claim>();
  grpc::ByteBuffer request_;
  grpc::ByteBuffer response_;
};

class GrpcServerCall final : public ServerCall {
 public:
  GrpcServerCall(UnaryReactor& reactor, std::shared_ptr<Claim> claim, grpc::Slice body,
                 PeerIdentity peer, const grpc::ServerContextBase& context)
      : reactor_(reactor), claim_(std::move(claim)), body_(std::move(body)),
        peer_(std::move(peer)), deadline_(DeadlineOf(context)) {}
  ~GrpcServerCall() override {
    // Queues drop expired calls, and this answer may arrive before the client's own timer fires.
    Fail(deadline_.Passed()
             ? Status(ErrorCode::kDeadlineExceeded, "the call timed out in the server's queue")
             : Status(ErrorCode::kInternal, "the call was dropped without a response"));
  }

  std::string_view body() const override {
    return {reinterpret_cast<const char*>(body_.begin()), body_.size()};
  }
  const Payload& payload() const override { return no_payload_; }
  const PeerIdentity& peer() const override { return peer_; }
  Deadline deadline() const override { return deadline_; }

  void Reply(const google::protobuf::MessageLite& response, Payload payload) override {
    if (!payload.empty()) {
      Fail(Status(ErrorCode::kNotSupported,
                  "the response has a payload, which requires the frame protocol instead of gRPC"));
    } else if (response.ByteSizeLong() > static_cast<size_t>(kMaxGrpcMessageSize)) {
      Fail(Status::Error(ErrorCode::kTooLarge, "the response is too large ({} bytes)",
                         response.ByteSizeLong()));
    } else if (claim_->Take()) {
      reactor_.Succeed(response);
    }
  }
  void Fail(const Status& status) override {
    if (claim_->Take()) reactor_.Refuse(status);
  }

 private:
  UnaryReactor& reactor_;
  const std::shared_ptr<Claim> claim_;
  const grpc::Slice body_;
  const PeerIdentity peer_;
  const Deadline deadline_;
  const Payload no_payload_;
};

void UnaryReactor::OnReadDone(bool ok) {
  NoteReactorCallback(this);
  auto body = Flatten(request_);
  Result<PeerIdentity> peer = IdentityOf(context_);
  if (!peer.has_value()) {
    LogRefusal(fmt::format("call refused peer={} cause={}", WithoutPort(context_.peer()),
                           peer.error().message()));
    if (claim_->Take()) Refuse(peer.error());
  } else if (ok && body.has_value()) {
    dispatcher_.Dispatch(method_, std::make_shared<GrpcServerCall>(
                                      *this, claim_, std::move(*body), *std::move(peer), context_));
  } else if (claim_->Take()) {
    Refuse(Status(ErrorCode::kInvalidArgument, "the call has no request"));
  }
}

class RefusingReactor final : public grpc::ServerGenericBidiReactor {
 public:
  explicit RefusingReactor(grpc::Status status) { Finish(std::move(status)); }
  void OnDone() override { DeleteReactor(this); }
};
}  // namespace

Result<PeerIdentity> IdentityOf(const grpc::ServerContextBase& context) {
  PeerIdentity identity;
  identity.address = context.peer();
  const std::shared_ptr<const grpc::AuthContext> peer = context.auth_context();
  if (!peer->IsPeerAuthenticated()) return identity;
  const std::vector<std::string> names = PropertyValues(*peer, GRPC_X509_CN_PROPERTY_NAME);
  ASSIGN_OR_RETURN(const CertificateIdentity holder,
                   ParseCertificateIdentity(names.empty() ? "" : names[0],
                                            PropertyValues(*peer, GRPC_PEER_URI_PROPERTY_NAME)));
  identity.kind = PeerIdentity::Kind::kCertificate;
  identity.role = holder.role;
  identity.name = holder.name;
  return identity;
}

grpc::ServerGenericBidiReactor* NewUnaryCall(const Dispatcher& dispatcher, v1::Method method,
                                             grpc::GenericCallbackServerContext& context) {
  return new UnaryReactor(dispatcher, method, context);
}

grpc::ServerGenericBidiReactor* NewRefusedCall(const Status& status,
                                               grpc::GenericCallbackServerContext& context) {
  return new RefusingReactor(ToGrpc(status, context));
}

}  // namespace cairn
