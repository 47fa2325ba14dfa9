// Decides whether a disk belongs to this cluster, and tells its operator what to do if not. Pure.
#pragma once

#include "cairn/v1/cluster.pb.h"
#include "common/status.h"
#include "metaserver/runtime/map_cache.h"

namespace cairn {

// `record` is the row with the disk's uuid, or null. kWrongCluster: the disk is refused;
// kUnavailable: a new disk has to wait until a restore is confirmed.
Status CheckDiskBelongs(const v1::JoinRequest& request, const v1::ServerRecord* record,
                        const MapSnapshot& map);

// Returns the disk whose bare mount point the new directory of `request` seems to be, or null.
const v1::ServerRecord* FindUnmountedDisk(const v1::JoinRequest& request, const MapSnapshot& map);

}  // namespace cairn
