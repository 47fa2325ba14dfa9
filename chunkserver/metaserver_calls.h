// Calls to the metaservers over gRPC: the one that answered last first, then the others. Heartbeats
// go by frames when they can.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "chunkserver/heartbeat_batcher.h"
#include "chunkserver/heartbeat_route.h"
#include "chunkserver/replication/map/cluster_link.h"
#include "rpc/grpc_channel.h"
#include "rpc/leader_finder.h"

namespace cairn {

// Thread-safe.
class MetaserverCalls final : public MetaserverCaller {
 public:
  // `disks` is how many use it. REQUIRES: at least one address.
  MetaserverCalls(const std::vector<Address>& addresses, std::shared_ptr<const TlsContext> tls,
                  const Clock& clock, size_t disks = 1);

  // Each is given a part of the time, those that hung lately come last; what is left then goes to
  // those that hung. When nobody serves, the status is what the last one said.
  Status Call(const std::string& method, const google::protobuf::MessageLite& request,
              google::protobuf::MessageLite& response, Deadline deadline) override;
  // Goes by frames once the leader is known. If that fails, it goes by gRPC within the same call.
  Status Heartbeat(const v1::HeartbeatRequest& request, v1::HeartbeatResponse& response,
                   Deadline deadline) override;
  Duration UntilNextHeartbeat() const override { return batcher_.UntilNextBeat(); }
  // All of the group; those heard of before that are not in it are forgotten.
  void Learn(const MetaserverList& members) override;

 private:
  std::vector<Address> InOrder();
  std::shared_ptr<GrpcChannel> ChannelTo(const Address& address);
  Status Ask(const Address& address, const std::string& method,
             const google::protobuf::MessageLite& request, google::protobuf::MessageLite& response,
             Deadline deadline);
  Result<v1::HeartbeatResponse> HeartbeatByFrames(Channel& leader,
                                                  const v1::HeartbeatRequest& request,
                                                  Deadline deadline);

  const std::shared_ptr<const TlsContext> tls_;
  HeartbeatRoute route_;
  HeartbeatBatcher batcher_;
  absl::Mutex mu_;
  LeaderFinder finder_ ABSL_GUARDED_BY(mu_);
  std::vector<std::pair<Address, std::shared_ptr<GrpcChannel>>> channels_ ABSL_GUARDED_BY(mu_);
  Address preferred_ ABSL_GUARDED_BY(mu_);  // answered last
};

}  // namespace cairn
