// Calls that this disk makes to its own paths, so that they run under the rules for a client's.
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "chunkserver/replication/group/pending_write.h"
#include "rpc/dispatcher.h"

namespace cairn {

// It has the caller and the deadline of `Cause`, which is a Call. Thread-safe.
template <typename Cause, typename Response>
class OwnCall final : public ServerCall {
 public:
  using Done = std::function<void(const Result<Response>&, Payload)>;
  OwnCall(Cause cause, Payload payload, Done done)
      : cause_(std::move(cause)), payload_(std::move(payload)), done_(std::move(done)) {}

  std::string_view body() const override { return {}; }
  const Payload& payload() const override { return payload_; }
  const PeerIdentity& peer() const override { return cause_.peer(); }
  Deadline deadline() const override { return cause_.deadline(); }
  bool IsAbandoned() const override { return cause_.IsAbandoned(); }
  std::shared_ptr<void> KeepAlive() override { return cause_.KeepAlive(); }
  void Reply(const google::protobuf::MessageLite& response, Payload payload) override {
    done_(static_cast<const Response&>(response), std::move(payload));
  }
  void Fail(const Status& status) override { done_(cairn::Fail(status), {}); }

 private:
  const Cause cause_;
  const Payload payload_;
  const Done done_;
};

template <typename Response, typename Cause, typename Request>
Call<Request, Response> MakeOwnCall(const Cause& cause, Request request, Payload payload,
                                    typename OwnCall<Cause, Response>::Done done) {
  return {std::make_shared<OwnCall<Cause, Response>>(cause, std::move(payload), std::move(done)),
          std::make_shared<const Request>(std::move(request))};
}

// Returns the client's call with another request and other bytes.
inline WriteCall RewriteCall(const WriteCall& call, v1::WriteChunkRequest request, Payload bytes) {
  return MakeOwnCall<v1::WriteChunkResponse>(call, std::move(request), std::move(bytes),
                                             [call](const Result<v1::WriteChunkResponse>& answer,
                                                    const Payload&) { call.Finish(answer); });
}

}  // namespace cairn
