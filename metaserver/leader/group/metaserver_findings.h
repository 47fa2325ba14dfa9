// What a metaserver has noticed about its own directory, as health reports it (rules M5 and M9).
#pragma once

#include <vector>

#include "cairn/v1/admin.pb.h"
#include "metaserver/store/found_damage.h"
#include "raft/raft_node.h"

namespace cairn {

// The items have no subject, because each reader has its own name for a metaserver.
// `found` is null if nobody watches its files.
std::vector<v1::HealthItem> FindingsOf(const RaftNodeStatus& status,
                                       const FoundDamage* found = nullptr);

}  // namespace cairn
