// What a metaserver has noticed about its own directory, as health reports it (rules M5 and M9).
#pragma once

#include <vector>

#include "cairn/v1/admin.pb.h"
#include "raft/raft_node.h"

namespace cairn {

// The items have no subject, because each reader has its own name for a metaserver.
std::vector<v1::HealthItem> FindingsOf(const RaftNodeStatus& status);

}  // namespace cairn
