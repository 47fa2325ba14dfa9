// What the namespace needs from the cluster: placement groups on first use, and room.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "metaserver/leader/disks/server_registry.h"
#include "metaserver/leader/moves/load_limit.h"
#include "metaserver/leader/sessions/cluster_view.h"
#include "metaserver/runtime/map_cache.h"
#include "metaserver/runtime/replicated_state.h"
#include "namespace/pools.h"

namespace cairn {

// Thread-safe. Never blocks on the log.
class ClusterResources final : public PlacementGroups, public ClusterSpace {
 public:
  ClusterResources(ReplicatedState& state, MapCache& maps, ServerRegistry& registry)
      : state_(state), maps_(maps), registry_(registry) {}

  // Groups are spread over the servers that are alive now.
  void Ensure(PoolId pool, std::function<void(Status)> done) override;
  Result<v1::ClusterMap> FetchMap(const v1::FetchMapRequest& request) const override;
  Status Locate(InodeId inode, v1::WhereResponse& where) const override;
  void DescribeServers(bool with_addresses, v1::ExplainWaitsResponse& response) const override;
  // From what the servers said in their last heartbeats; those that are gone count only if all are.
  // The room is what files of the default pool would find on the disks of its class.
  Result<Space> CurrentSpace() const override { return SpaceOf(kDefaultPool); }
  Result<Space> SpaceOf(PoolId pool) const override;
  bool NearFull() const override { return CurrentRoom(kDefaultPool).is_near_full; }
  void NoteReadTimes(const v1::ActivityReport& report) override { registry_.NoteReadTimes(report); }
  uint64_t ShareLoadRate(SessionId session, bool is_loading) override {
    return load_limit_.Share(session, is_loading, state_.Now().seconds());
  }
  LoadLimit& load_limit() { return load_limit_; }
  uint64_t CountPowerLosses() const override {
    const auto map = maps_.Get();
    return map ? (*map)->power_losses : 0;
  }

 private:
  struct Room {
    std::optional<Space> space;
    bool is_near_full = false;
    uint64_t look = 0;  // The monitor had looked so often.
  };
  Room CurrentRoom(PoolId pool) const;
  Room MeasureRoom(const MapSnapshot& map, const v1::Pool& pool) const;
  Result<v1::Command> PlanCreation(const v1::Pool& pool, const MapSnapshot& map) const;
  Status CheckCreated(PoolId pool, const Result<v1::Outcome>& outcome);
  void FinishCreation(PoolId pool, const Status& status);

  ReplicatedState& state_;
  MapCache& maps_;
  ServerRegistry& registry_;
  LoadLimit load_limit_;
  mutable absl::Mutex room_mu_;
  mutable std::map<PoolId, Room> rooms_ ABSL_GUARDED_BY(room_mu_);
  absl::Mutex creation_mu_;
  // Those who wait for the groups of a pool, while they are being made.
  std::map<PoolId, std::vector<std::function<void(Status)>>> creations_
      ABSL_GUARDED_BY(creation_mu_);
};

}  // namespace cairn
