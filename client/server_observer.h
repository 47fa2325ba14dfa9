// Finds out for which servers, links and other mounts this mount waits (decision 0064).
#pragma once

#include <map>
#include <string>

#include "cairn/v1/diagnosis.pb.h"
#include "client/mount_parts.h"
#include "client/write/lease_backoffs.h"
#include "rpc/channel_pool.h"
#include "rpc/server_probes.h"

namespace cairn::client {

// Serves one observation. Confined to one thread.
class ServerObserver {
 public:
  ServerObserver(const MountParts& mount, ChannelPool& channels, LeaderChannel& leader,
                 const LeaseBackoffs& backoffs)
      : mount_(mount), channels_(channels), leader_(leader), backoffs_(backoffs) {}

  void Run(const MountedFileSystem::Observation& observation, v1::MountReport& report);

 private:
  Result<v1::ExplainWaitsResponse> AskLeader(v1::ExplainWaitsRequest request, Duration timeout);
  void StartProbes(ServerProbes& probes);
  // Adds `share` of the interval to each server that is busy. Returns whether a link is.
  bool SampleLinks(double share);
  void AddBackoffs(v1::ExplainWaitsResponse& waits) const;
  void ReportServers(ServerProbes& probes, v1::MountReport& report);

  const MountParts& mount_;
  ChannelPool& channels_;
  LeaderChannel& leader_;
  const LeaseBackoffs& backoffs_;
  std::map<InodeId, double> backoff_shares_;
  std::map<const Channel*, LinkState> last_states_;
  std::map<std::string, v1::ServerContact> servers_;
};

}  // namespace cairn::client
