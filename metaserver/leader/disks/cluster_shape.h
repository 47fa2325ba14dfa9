// The cluster as placement sees it, put together from the map and from what servers last said.
#pragma once

#include <cstdint>

#include "common/clock.h"
#include "metaserver/leader/disks/server_registry.h"
#include "metaserver/placement/plan_moves.h"
#include "metaserver/runtime/map_cache.h"

namespace cairn {

// `now` decides whether a maintenance is over.
PlacementTarget LookAtTarget(const MapSnapshot& map, const ServerRegistry& registry,
                             const v1::ServerRecord& record, WallTime now);
// Points into `map`. It costs in proportion to the groups.
ClusterShape LookAtShape(const MapSnapshot& map, const ServerRegistry& registry, WallTime now);
// The same without sizes and copies. It costs in proportion to the disks.
ClusterShape LookAtDisks(const MapSnapshot& map, const ServerRegistry& registry);
MovePolicy PolicyOf(const MapSnapshot& map);

// Tells whether the shape has changed, and costs only in proportion to the disks.
struct ShapeDigest {
  uint64_t standing = 0;  // The map, how each disk stands, and which sizes are known.
  uint64_t sizes = 0;     // Bytes and room, in steps of about one percent.
};
ShapeDigest DigestShape(const MapSnapshot& map, const ServerRegistry& registry, WallTime now);

}  // namespace cairn
