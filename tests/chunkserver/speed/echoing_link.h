// A link to a disk that answers echoes with the real handler, on a clock that the link drives.
#pragma once

#include <utility>

#include "cairn/v1/chunk.pb.h"
#include "chunkserver/speed/link_speed.h"
#include "common/clock.h"
#include "rpc/channel.h"

namespace cairn {

// Thread-compatible.
class EchoingLink final : public Channel {
 public:
  explicit EchoingLink(ManualClock& clock) : clock_(clock), activity_(clock) {
    RegisterEcho(dispatcher_, activity_);
  }

  Result<RawReply> CallRaw(v1::Method method, const google::protobuf::MessageLite& request,
                           Payload payload, Deadline deadline) override {
    if (!payload.empty()) {
      sent_bytes += payload.size();
      clock_.Advance(queue_time + echo_time * static_cast<int64_t>(payload.size()) / kFullEcho);
      activity_.Count(InodeId(), other_bytes_per_echo * payload.size() / kFullEcho, 0);
      if (echo_failure != ErrorCode::kOk) return Fail(echo_failure, "no echo");
    }
    const auto call = std::make_shared<LocalCall>(request, std::move(payload), caller, deadline);
    dispatcher_.Dispatch(method, call);
    if (!call->reply) return call->reply;
    // What this host's interfaces carry is no part of a test.
    v1::EchoResponse response = call->reply->Parse<v1::EchoResponse>().value();
    for (auto& [name, bytes] : *response.mutable_traffic_bytes()) {
      if (name.find(' ') == std::string::npos) bytes = 0;
    }
    return RawReply{response.SerializeAsString(), call->reply->payload};
  }
  void CallAsync(v1::Method method, const google::protobuf::MessageLite& request, Payload payload,
                 Deadline deadline, Callback done) override {
    done(CallRaw(method, request, std::move(payload), deadline));
  }
  std::optional<Result<RawReply>> CallOrDetach(v1::Method method,
                                               const google::protobuf::MessageLite& request,
                                               Deadline deadline, Deadline /*patience*/,
                                               Callback /*late*/) override {
    return CallRaw(method, request, {}, deadline);
  }
  const Address& address() const override { return address_; }
  v1::Hello peer() const override { return {}; }
  void Close() override {}
  void PinCluster(const std::string& /*cluster_id*/) override {}

  // Both are for an echo of kFullEcho bytes. A smaller one gets its share.
  Duration echo_time = std::chrono::milliseconds(250);
  uint64_t other_bytes_per_echo = 0;
  Duration queue_time{};  // Each echo also waits this long behind other traffic.
  uint64_t sent_bytes = 0;
  ErrorCode echo_failure = ErrorCode::kOk;
  PeerIdentity caller;

 private:
  static constexpr int64_t kFullEcho = 128 << 10;

  struct LocalCall final : ServerCall {
    LocalCall(const google::protobuf::MessageLite& message, Payload payload, PeerIdentity peer,
              Deadline deadline)
        : request(message.SerializeAsString()),
          bytes(std::move(payload)),
          caller(std::move(peer)),
          end(deadline) {}
    std::string_view body() const override { return request; }
    const Payload& payload() const override { return bytes; }
    const PeerIdentity& peer() const override { return caller; }
    Deadline deadline() const override { return end; }
    void Reply(const google::protobuf::MessageLite& response, Payload payload) override {
      reply = RawReply{response.SerializeAsString(), std::move(payload)};
    }
    void Fail(const Status& status) override { reply = cairn::Fail(status); }

    std::string request;
    Payload bytes;
    PeerIdentity caller;
    Deadline end;
    Result<RawReply> reply;
  };

  ManualClock& clock_;
  ActivityCounter activity_;
  Dispatcher dispatcher_;
  Address address_;
};

}  // namespace cairn
