#include "chunkserver/heartbeat_route.h"

#include <utility>

#include "rpc/poller.h"

namespace cairn {
namespace {

// Returns an empty address if the reply names no leader. A server of release 0.1 never names one.
// TCP is used on the leader's own host as well, so that the certificate is checked as with gRPC.
Address FramesOfLeader(const v1::HeartbeatResponse& response) {
  for (const v1::MetaserverMember& member : response.metaservers()) {
    if (response.leader() != 0 && member.server() == response.leader()) {
      return ChooseAddress(member.address().frames(), /*allow_unix=*/false);
    }
  }
  return {};
}

}  // namespace

HeartbeatRoute::HeartbeatRoute(std::shared_ptr<const TlsContext> tls, const Clock& clock)
    : clock_(clock), poller_(Poller::Start("heartbeat-poll")) {
  options_.hello.set_role(v1::ROLE_CHUNKSERVER);
  options_.tls = std::move(tls);
}

std::shared_ptr<Channel> HeartbeatRoute::Get() const {
  const absl::MutexLock lock(&mu_);
  return channel_;
}

void HeartbeatRoute::Learn(const v1::HeartbeatResponse& response, const Channel* tried) {
  const Address address = FramesOfLeader(response);
  const absl::MutexLock lock(&mu_);
  if (tried != nullptr && tried->address() == address) {
    failed_ = address;
    retry_at_ = clock_.Now() + kRetryAfter;
  }
  if (address.port == 0 || (address == failed_ && clock_.Now() < retry_at_)) {
    channel_ = nullptr;
  } else if (channel_ == nullptr || channel_->address() != address) {
    channel_ = MakeChannel(address, options_, poller_);
  }
}

}  // namespace cairn
