// How far an upgrade has come: which cluster version each server supports.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/connection/admin_client.h"

namespace cairn {

struct ServerVersion {
  std::string kind;  // metaserver, chunkserver, or disk for a single disk that does not answer
  uint32_t id = 0;
  std::string host;
  bool answers = false;
  uint32_t supports = 0;  // the newest cluster version; 0: not known
};

struct UpgradeState {
  uint32_t cluster_version = 0;
  uint32_t target_version = 0;  // the newest that this program or any server supports
  std::vector<ServerVersion> servers;

  bool finalized() const { return cluster_version >= target_version; }
  // What keeps the upgrade from being finalized, one sentence each.
  std::vector<std::string> Blockers() const;
};

// Asks all metaservers, of whatever release. Waits a few seconds for a leader, and for a new leader
// to hear the chunkservers. kUnavailable: no metaserver leads a cluster.
Result<UpgradeState> FetchUpgradeState(AdminClient& client);

}  // namespace cairn
