// Checks whether servers accept a new connection and answer on it.
#pragma once

#include <future>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "rpc/channel.h"
#include "rpc/poller.h"

namespace cairn {

// The probes run concurrently, each for at most kTimeout. Thread-compatible.
class ServerProbes {
 public:
  static constexpr Duration kTimeout = std::chrono::seconds(3);

  explicit ServerProbes(std::shared_ptr<const TlsContext> tls) : tls_(std::move(tls)) {}

  // Does not block. An address is probed only once.
  void Start(const Address& address);
  // Returns the round-trip time of each address, or why it has not answered.
  std::map<std::string, Result<Duration>> Await();

 private:
  Result<Duration> Probe(const Address& address) const;

  const std::shared_ptr<const TlsContext> tls_;
  const std::shared_ptr<Poller> poller_ = Poller::Start("rpc-probe");
  std::map<std::string, std::future<Result<Duration>>> running_;
};

}  // namespace cairn
