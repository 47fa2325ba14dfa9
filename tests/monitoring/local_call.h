// A call that a test hands to a Dispatcher itself.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "absl/synchronization/notification.h"
#include "rpc/dispatcher.h"

namespace cairn::testing {

class LocalCall final : public ServerCall {
 public:
  explicit LocalCall(const google::protobuf::MessageLite& request, Payload payload = {},
                     PeerIdentity peer = {})
      : body_(request.SerializeAsString()), payload_(std::move(payload)), peer_(std::move(peer)) {}

  std::string_view body() const override { return body_; }
  const Payload& payload() const override { return payload_; }
  const PeerIdentity& peer() const override { return peer_; }
  Deadline deadline() const override { return Deadline::After(std::chrono::seconds(30)); }
  void Reply(const google::protobuf::MessageLite& response, Payload) override {
    answer_ = response.SerializeAsString();
    answered_.Notify();
  }
  void Fail(const Status& status) override {
    answer_ = cairn::Fail(status);
    answered_.Notify();
  }

  void StopCounting() override { is_counted_ = false; }
  std::shared_ptr<void> KeepAlive() override { return std::make_shared<int>(); }

  bool is_counted() const { return is_counted_; }
  Result<std::string> Await() {
    answered_.WaitForNotification();
    return answer_;
  }

 private:
  const std::string body_;
  const Payload payload_;
  const PeerIdentity peer_;
  Result<std::string> answer_;
  absl::Notification answered_;
  bool is_counted_ = true;
};

}  // namespace cairn::testing
