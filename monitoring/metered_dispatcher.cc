#include "monitoring/metered_dispatcher.h"

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"

namespace cairn {
namespace {

class MeteredCall final : public ServerCall {
 public:
  MeteredCall(std::shared_ptr<ServerCall> call, v1::Method method, OperationMetrics& metrics,
              ActivityCounter* activity)
      : call_(std::move(call)), method_(method), metrics_(metrics), activity_(activity) {}

  std::string_view body() const override { return call_->body(); }
  const Payload& payload() const override { return call_->payload(); }
  const PeerIdentity& peer() const override { return call_->peer(); }
  Deadline deadline() const override { return call_->deadline(); }
  bool IsAbandoned() const override { return call_->IsAbandoned(); }
  void StopCounting() override { call_->StopCounting(); }
  std::shared_ptr<void> KeepAlive() override { return call_->KeepAlive(); }

  void Reply(const google::protobuf::MessageLite& response, Payload payload) override {
    Record(/*failed=*/false);
    if (activity_ != nullptr) activity_->Count(InodeId(), payload.size(), call_->payload().size());
    call_->Reply(response, std::move(payload));
  }
  void Fail(const Status& status) override {
    Record(/*failed=*/true);
    call_->Fail(status);
  }

 private:
  void Record(bool failed) {
    metrics_.Record(static_cast<size_t>(method_), SystemClock().Now() - began_, failed);
  }

  const std::shared_ptr<ServerCall> call_;
  const v1::Method method_;
  OperationMetrics& metrics_;
  ActivityCounter* const activity_;
  const BootTime began_ = SystemClock().Now();
};

}  // namespace

std::unique_ptr<OperationMetrics> MakeRpcMetrics() {
  std::vector<std::string> names;
  names.reserve(v1::Method_ARRAYSIZE);
  for (int method = 0; method < v1::Method_ARRAYSIZE; ++method) {
    names.push_back(absl::AsciiStrToLower(v1::Method_Name(method)));
  }
  return std::make_unique<OperationMetrics>("cairn_rpc", "calls to this server", "method",
                                            std::move(names));
}

Dispatcher MakeMeteredDispatcher(const Dispatcher& inner, OperationMetrics& metrics,
                                 ActivityCounter* activity) {
  Dispatcher metered;
  for (const v1::Method method : inner.Methods()) {
    // A thread of the process answers that one, perhaps when the counter's disk has been closed.
    ActivityCounter* const counter = method == v1::ADMIN_GET_DIAGNOSTICS ? nullptr : activity;
    metered.HandleRaw(method, [&, method, counter](std::shared_ptr<ServerCall> call) {
      inner.Dispatch(method,
                     std::make_shared<MeteredCall>(std::move(call), method, metrics, counter));
    });
  }
  return metered;
}

}  // namespace cairn
