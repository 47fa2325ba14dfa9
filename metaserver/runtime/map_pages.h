// What disks and mounts are sent of the map (decision 0039). Pure.
#pragma once

#include <cstdint>

#include "cairn/v1/cluster.pb.h"
#include "cairn/v1/metadata.pb.h"
#include "common/status.h"
#include "metaserver/runtime/map_cache.h"

namespace cairn {

// A page stays below 4 MiB with the largest rows and the longest addresses.
struct PageLimits {
  int servers = 4000;
  int routes = 8000;  // the groups in a mount's page
  int groups = 500;   // those in a disk's page, which come with the addresses of their members
};

// Returns what the sender of the heartbeat lacks. If it lacks nothing, that is only the version.
v1::ClusterMap MapForDisk(const MapSnapshot& map, const v1::HeartbeatRequest& request,
                          const PageLimits& limits = {});

// Returns the next page of what a mount lacks. A group has only what a mount needs to reach it.
// kTooLarge: the mount takes no pages, and one message does not hold it all.
Result<v1::ClusterMap> MapForMount(const MapSnapshot& map, const v1::FetchMapRequest& request,
                                   const PageLimits& limits = {});

// Returns an error if the map cannot take so many more groups. Until cluster version 3 all of it
// has to fit one message.
Status CheckRoomForGroups(const MapSnapshot& map, uint32_t groups, uint32_t copies);
// Returns an error if the map cannot take another disk.
Status CheckRoomForDisk(const MapSnapshot& map);

}  // namespace cairn
