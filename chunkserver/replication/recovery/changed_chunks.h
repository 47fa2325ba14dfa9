// Finds out which chunks a syncing member may have missed, without listing all (decision 0042).
// These are the ones that have changed lately on this disk, and the member's unsealed ones. A sum
// over all other chunks must be equal on both sides (rule C6).
#pragma once

#include <optional>
#include <vector>

#include "chunkserver/replication/parts.h"
#include "chunkserver/replication/peers/remote_member.h"

namespace cairn {

// Returns those of them that either side has, sorted by id. The member's listing is then of these.
// Every other chunk is equal, unless the backfill has heard of a write to it or of another change.
// Returns nothing if that cannot be proven. Blocks. REQUIRES: the backfill has begun.
Result<std::optional<std::vector<ChunkId>>> FindChangedChunks(const ReplicationParts& parts,
                                                              RemoteMember& member);

}  // namespace cairn
