#include "rpc/server_probes.h"

#include "cairn/v1/metadata.pb.h"

namespace cairn {

void ServerProbes::Start(const Address& address) {
  std::future<Result<Duration>>& probe = running_[address.ToString()];
  if (!probe.valid()) probe = std::async(std::launch::async, &ServerProbes::Probe, this, address);
}

// A chunkserver rejects the call, which proves just as well that it answers.
Result<Duration> ServerProbes::Probe(const Address& address) const {
  ChannelOptions options;
  options.hello.set_role(v1::ROLE_CLIENT);
  options.tls = tls_;
  const std::shared_ptr<Channel> channel = MakeChannel(address, std::move(options), poller_);
  const BootTime began = SystemClock().Now();
  const Result<RawReply> reply = channel->CallRaw(v1::METADATA_FIND_LEADER, v1::FindLeaderRequest(),
                                                  {}, Deadline::After(kTimeout));
  if (!reply && channel->peer().max_version() == 0) return Fail(reply.error());
  return address.unix_path.empty() ? channel->round_trip() : SystemClock().Now() - began;
}

std::map<std::string, Result<Duration>> ServerProbes::Await() {
  std::map<std::string, Result<Duration>> results;
  for (auto& [address, probe] : std::exchange(running_, {})) results.emplace(address, probe.get());
  return results;
}

}  // namespace cairn
