// Settles the chunks that a syncing member has and its primary lacks. The primary's word alone
// destroys nothing (decision 0026): such a chunk is taken over if its inode lists it, and else the
// member sets it aside.
#pragma once

#include <optional>
#include <set>
#include <span>

#include "chunkserver/replication/integrity/block_repair.h"
#include "chunkserver/replication/parts.h"
#include "chunkserver/replication/peers/remote_member.h"

namespace cairn {

// Calls block, so this is for worker threads. Settle() is thread-safe.
class ExtraChunks {
 public:
  ExtraChunks(const ReplicationParts& parts, BlockRepair& repair, RemoteMember& member)
      : parts_(parts), repair_(repair), member_(member) {}

  // Asks the metaserver which of these chunks of the member's listing are wanted.
  Status LookUp(std::span<const ChunkId> ids);
  // Returns this disk's copy if the chunk was taken over. All active members then have it.
  // REQUIRES: the chunk is held, and this disk lacks it.
  Result<std::optional<ChunkBlocks>> Settle(ChunkId id);

 private:
  // Returns those of `ids` that a file with a name lists.
  Result<std::set<ChunkId>> FetchWanted(std::span<const ChunkId> ids);
  Result<std::optional<ChunkBlocks>> SetAside(ChunkId id);
  Status TakeOver(ChunkId id);

  const ReplicationParts& parts_;
  BlockRepair& repair_;
  RemoteMember& member_;
  std::set<ChunkId> wanted_;
};

}  // namespace cairn
