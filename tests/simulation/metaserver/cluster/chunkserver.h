// One model disk that joins, sends heartbeats and obeys the leader. Replication and repair are
// simulated in tests/simulation/chunks.
#pragma once

#include <set>

#include "cairn/v1/chunk.pb.h"
#include "cairn/v1/cluster.pb.h"
#include "tests/simulation/metaserver/cluster/environment.h"
#include "tests/simulation/snapshots/model_disks.h"

namespace cairn::testing {

class World;

class ModelChunkserver {
 public:
  explicit ModelChunkserver(World& world) : world_(world) {}

  // The body of its fiber.
  void Run();
  void Prompt();
  Status Remove(const v1::RemoveChunksRequest& request);
  Result<v1::FoldChunksResponse> Merge(const v1::FoldChunksRequest& request);
  Result<v1::MapChunkResponse> FetchAppend(const v1::MapChunkRequest& request);
  bool HasLease() const;
  bool IsFenced(uint64_t session) const { return fenced_.contains(session); }

  ModelDisks disks;
  BootTime offline_until;

 private:
  void SendHeartbeat();
  Status CheckAvailable();

  World& world_;
  v1::HeartbeatRequest heartbeat_;
  std::set<uint64_t> fenced_;
  BootTime lease_ends_;
  bool is_prompted_ = false;
};

}  // namespace cairn::testing
