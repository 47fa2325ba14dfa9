// Finds the disk that carries out the move of one chunk, and the epochs in which it is stored.
#pragma once

#include <cstdint>
#include <map>
#include <memory>

#include "cairn/v1/chunk.pb.h"
#include "metaserver/leader/disks/server_registry.h"
#include "metaserver/leader/reclaim/diverged_layers.h"
#include "metaserver/placement/coded_sets.h"
#include "metaserver/placement/plan_moves.h"
#include "metaserver/runtime/map_cache.h"

namespace cairn {

// It holds one look at the disks. Thread-compatible.
class MoveRouter {
 public:
  // `registry` must outlive it.
  MoveRouter(std::shared_ptr<const MapSnapshot> map, const ServerRegistry& registry);

  const MapSnapshot& map() const { return *map_; }
  // Sets the order's epochs, and returns a disk of its sources. An error says what the chunk waits
  // for, and names no file.
  Result<ServerId> Route(v1::MoveOrder& order);
  // Returns whether the groups are still in the epochs of the order (rule E3).
  bool HasEpochsOf(const v1::MoveOrder& order) const;
  // Returns the free bytes of the disks that the pool may use.
  uint64_t CountAvailableBytes(const v1::Pool& pool) const;

 private:
  Status CheckTarget(const v1::Pool& pool, PgId id, bool frees_space) const;
  Result<ServerId> FindSourceDisk(const v1::MoveOrder& order) const;

  const std::shared_ptr<const MapSnapshot> map_;
  const ServerRegistry& registry_;
  const ClusterShape disks_;
  const PartSpread spread_{disks_};
  const DivergedLayers diverged_;
  std::map<PoolId, Status> codes_;  // Whether the hosts are enough for each.
};

}  // namespace cairn
