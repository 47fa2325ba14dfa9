// The parts that the jobs of replication work with. This holds no state of its own.
#pragma once

#include "chunkserver/replication/disk/own_disk.h"
#include "chunkserver/replication/group/group_registry.h"
#include "chunkserver/replication/map/cluster_reports.h"
#include "chunkserver/replication/map/era_list.h"
#include "chunkserver/replication/map/fence_list.h"
#include "chunkserver/replication/map/group_table.h"
#include "chunkserver/replication/peers/peer_health.h"
#include "chunkserver/replication/peers/peers.h"
#include "chunkserver/replication/workers.h"
#include "rpc/dispatcher.h"

namespace cairn {

// All of them are thread-safe, and outlive the jobs.
struct ReplicationParts {
  GroupTable& table;
  FenceList& fences;
  EraList& eras;
  ClusterReports& reports;
  GroupRegistry& groups;
  OwnDisk& disk;
  Peers& peers;
  PeerHealth& peer_health;
  ReplicationWorkers& workers;
};

// A call that has waited for the disk is dropped if its caller has given up meanwhile.
template <typename Request, typename Response>
Status CheckStillWanted(const Call<Request, Response>& call) {
  if (!call.deadline().Passed() && !call.IsAbandoned()) return OkStatus();
  return Status::Error(ErrorCode::kDeadlineExceeded, "the request deadline has passed");
}

}  // namespace cairn
