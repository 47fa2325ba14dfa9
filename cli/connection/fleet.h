// The chunkservers of a cluster, as a metaserver reports them.
#pragma once

#include <cstdint>

#include "cairn/v1/admin.pb.h"
#include "cli/connection/cluster_lookup.h"
#include "common/status.h"

namespace cairn {

struct Fleet {
  v1::GetStatusResponse status;
  bool led = false;  // a leader told: nobody else hears the chunkservers
};

// Of the metaserver whose word counts most. kUnavailable: it does not lead and knows nothing of
// chunkservers.
Result<Fleet> FetchFleet(const ClusterOptions& options);
// The process it is a disk of: the id of its first disk. One of an older version is alone.
uint32_t ChunkserverOf(const v1::ChunkserverStatus& disk);
// Null: there is no such server.
const v1::ChunkserverStatus* FindChunkserver(const v1::GetStatusResponse& status, uint32_t server);

}  // namespace cairn
