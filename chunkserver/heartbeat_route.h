// The way by which heartbeats reach the leader over frames. A frame wakes one thread there, where a
// gRPC call wakes six. gRPC stays the way to find the leader, and works without this route.
#pragma once

#include <memory>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/cluster.pb.h"
#include "common/clock.h"
#include "rpc/channel.h"

namespace cairn {

// Thread-safe.
class HeartbeatRoute {
 public:
  // An address that failed is not tried for this long, because each try can delay a heartbeat.
  static constexpr Duration kRetryAfter = std::chrono::seconds(5);

  HeartbeatRoute(std::shared_ptr<const TlsContext> tls, const Clock& clock);

  // Returns the channel to the leader, or null if heartbeats have to go by gRPC.
  std::shared_ptr<Channel> Get() const;
  // Takes the leader's address from a reply that came by gRPC. `tried` is the channel on which the
  // same heartbeat has failed before, or null. If that has the leader's address, the address is
  // not used for kRetryAfter.
  void Learn(const v1::HeartbeatResponse& response, const Channel* tried);

 private:
  ChannelOptions options_;
  const Clock& clock_;
  const std::shared_ptr<Poller> poller_;
  mutable absl::Mutex mu_;
  std::shared_ptr<Channel> channel_ ABSL_GUARDED_BY(mu_);
  Address failed_ ABSL_GUARDED_BY(mu_);
  BootTime retry_at_ ABSL_GUARDED_BY(mu_){};
};

}  // namespace cairn
