// A replica in the middle of a chain passes a write on before it stores it itself. It decides
// nothing: to the next member the write is one from the primary that has taken a longer way.
#pragma once

#include "chunkserver/replication/parts.h"
#include "chunkserver/replication/write/replica_write_path.h"

namespace cairn {

// Returns the server that has ordered the write.
ServerId OrderedBy(const ReplicateCall& call);

// Sends the write to the first member of its chain. Returns the call for this server's own part,
// whose confirmation waits for that member and says what it has answered. Fails if the chain names
// a stranger, or as GroupTable::CheckLeaseAndEpoch and CheckSentByPrimary do. REQUIRES: the chain
// is not empty.
Result<ReplicateCall> RelayWrite(const ReplicationParts& parts, const ReplicateCall& call);

}  // namespace cairn
