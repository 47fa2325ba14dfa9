#include "tests/simulation/delegation/network.h"

#include <cstdlib>
#include <optional>
#include <utility>

#include "cairn/v1/metadata.pb.h"

namespace cairn::delegation_simulation {

class Network::Exchange final : public ServerCall {
 public:
  std::string_view body() const override { return request; }
  const Payload& payload() const override { return payload_; }
  const PeerIdentity& peer() const override { return from; }
  Deadline deadline() const override { return Deadline::After(timing::kMountTimeout); }
  bool IsAbandoned() const override { return hung_up; }
  void Reply(const google::protobuf::MessageLite& response, Payload) override {
    reply = response.SerializeAsString();
  }
  void Fail(const Status& status) override { reply = cairn::Fail(status); }

  void Finish(const Result<std::string>& result) {
    if (const Done callback = std::exchange(done, nullptr)) callback(result);
  }
  void GiveUp() { Finish(cairn::Fail(ErrorCode::kUnavailable, "no reply")); }
  void Print(BootTime now) const {
    const auto* service = v1::LookupRequest::descriptor()->file()->FindServiceByName("Metadata");
    for (int i = 0; i < service->method_count(); ++i) {
      const google::protobuf::MethodDescriptor& call = *service->method(i);
      if (call.options().GetExtension(v1::frame_method) != method) continue;
      const std::unique_ptr<google::protobuf::Message> message(
          google::protobuf::MessageFactory::generated_factory()
              ->GetPrototype(arrived ? call.output_type() : call.input_type())
              ->New());
      message->ParseFromString(arrived ? reply->value_or("") : request);
      fmt::print("{} ms: mount {} {} {}{}: {}\n", now.since_boot.count() / 1'000'000, sender,
                 arrived ? "<-" : "->", call.name(), done ? "" : " (abandoned)",
                 arrived && !*reply ? reply->error().ToString() : message->ShortDebugString());
    }
  }

  int sender = 0;
  PeerIdentity from;
  v1::Method method = v1::METHOD_NONE;
  std::string request;
  BootTime sent;
  Done done;
  bool arrived = false;
  bool hung_up = false;
  std::optional<Result<std::string>> reply;

 private:
  Payload payload_;
};

void Network::Send(int sender, v1::Method method, const google::protobuf::MessageLite& request,
                   Done done) {
  const auto exchange = std::make_shared<Exchange>();
  exchange->sender = sender;
  if (const auto user = users_.find(sender); user != users_.end()) {
    exchange->from.kind = PeerIdentity::Kind::kUnixSocket;
    exchange->from.uid = exchange->from.gid = user->second;
  }
  exchange->method = method;
  exchange->request = request.SerializeAsString();
  exchange->sent = clock_.Now();
  exchange->done = std::move(done);
  exchanges_.push_back(exchange);
}

void Network::Step(const Dispatcher& leader) {
  std::erase_if(exchanges_, [](const ExchangePtr& one) { return one->arrived && !one->done; });
  std::vector<ExchangePtr> ready;
  for (const ExchangePtr& exchange : std::vector(exchanges_)) {
    if (!cut_off_.contains(exchange->sender)) {
      if (!exchange->arrived || exchange->reply) ready.push_back(exchange);
    } else if (exchange->done && clock_.Now() - exchange->sent > std::chrono::seconds(2)) {
      exchange->arrived = exchange->arrived || random_.Chance(800);  // Most are lost for good.
      exchange->GiveUp();
    }
  }
  if (ready.empty()) return;
  const ExchangePtr exchange = ready[random_.Below(ready.size())];
  if (!exchange->arrived && !exchange->done && random_.Chance(900)) return;  // It comes very late.
  if (std::getenv("CAIRN_TRACE") != nullptr) exchange->Print(clock_.Now());
  if (exchange->arrived) return exchange->Finish(*exchange->reply);
  exchange->arrived = true;
  leader.Dispatch(exchange->method, exchange);
}

void Network::LoseOne() {
  if (exchanges_.empty()) return;
  const ExchangePtr exchange = exchanges_[random_.Below(exchanges_.size())];
  exchange->GiveUp();
}

void Network::OnLeaderLost() {
  for (const ExchangePtr& exchange : std::vector(exchanges_)) {
    if (exchange->arrived) exchange->GiveUp();
  }
}

void Network::SetCutOff(int sender, bool cut_off) {
  if (cut_off) {
    cut_off_.insert(sender);
  } else {
    cut_off_.erase(sender);
  }
}

void Network::Kill(int sender) {
  for (const ExchangePtr& exchange : exchanges_) {
    if (exchange->sender != sender) continue;
    exchange->done = nullptr;
    exchange->hung_up = true;
  }
}

}  // namespace cairn::delegation_simulation
