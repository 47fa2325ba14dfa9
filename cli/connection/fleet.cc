#include "cli/connection/fleet.h"

#include "cli/connection/admin_client.h"

namespace cairn {

Result<Fleet> FetchFleet(const ClusterOptions& options) {
  Fleet fleet;
  ASSIGN_OR_RETURN(fleet.led,
                   AskCluster(options, "GetStatus", v1::GetStatusRequest(), fleet.status));
  if (fleet.led || !fleet.status.chunkservers().empty()) return fleet;
  return Fail(
      ErrorCode::kUnavailable,
      "chunkserver status is unavailable: no metaserver leader is reachable; see 'cairn health'");
}

uint32_t ChunkserverOf(const v1::ChunkserverStatus& disk) {
  return disk.chunkserver() != 0 ? disk.chunkserver() : disk.server();
}

const v1::ChunkserverStatus* FindChunkserver(const v1::GetStatusResponse& status, uint32_t server) {
  for (const auto& candidate : status.chunkservers()) {
    if (candidate.server() == server) return &candidate;
  }
  return nullptr;
}

}  // namespace cairn
