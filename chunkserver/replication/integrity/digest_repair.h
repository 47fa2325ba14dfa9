// Finds active members that hold other bytes under the same version and stamp, which no CRC shows
// (rule C6). The scrub runs this on the primary.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "chunkserver/replication/core/chunk_copy.h"
#include "chunkserver/replication/integrity/block_repair.h"
#include "chunkserver/replication/parts.h"
#include "chunkserver/replication/peers/remote_member.h"

namespace cairn {

// Calls block, so this is for worker threads. Thread-compatible.
class DigestRepair {
 public:
  DigestRepair(const ReplicationParts& parts, BlockRepair& repair, GroupRowPtr row, ServerId member)
      : parts_(parts), repair_(repair), member_(parts.peers, std::move(row), member) {}

  // Makes such chunks equal to what most active members have, or else to this disk's copy, and
  // returns how many there were. Other differences are left alone, for a write may be on its way.
  Result<uint64_t> Run();

 private:
  Result<bool> Mend(ChunkId id);
  // Returns the ranked copies of all active members that have the version and stamp of `own`.
  Result<std::vector<ChunkCopy>> FetchSameVersion(const ChunkBlocks& own);

  const ReplicationParts& parts_;
  BlockRepair& repair_;
  RemoteMember member_;
};

}  // namespace cairn
