// Carries requests to the leader and its replies back, in any order or not at all.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "rpc/dispatcher.h"
#include "tests/simulation/random.h"

namespace cairn::delegation_simulation {

class Network {
 public:
  using Done = std::function<void(const Result<std::string>&)>;

  Network(const Clock& clock, simulation::Random& random) : clock_(clock), random_(random) {}

  // `done` runs once, unless the sender is killed. kUnavailable means that the request may have
  // run.
  void Send(int sender, v1::Method method, const google::protobuf::MessageLite& request, Done done);
  // Moves one message on, and lets calls time out whose sender is cut off.
  void Step(const Dispatcher& leader);

  // The sender of one call gives up. Its request may still arrive.
  void LoseOne();
  void OnLeaderLost();
  void SetCutOff(int sender, bool cut_off);
  void Kill(int sender);
  // The sender is an ordinary user on the leader's UNIX socket.
  void SetUser(int sender, uint32_t user) { users_[sender] = user; }

 private:
  class Exchange;
  using ExchangePtr = std::shared_ptr<Exchange>;

  const Clock& clock_;
  simulation::Random& random_;
  std::vector<ExchangePtr> exchanges_;
  std::set<int> cut_off_;
  std::map<int, uint32_t> users_;
};

}  // namespace cairn::delegation_simulation
