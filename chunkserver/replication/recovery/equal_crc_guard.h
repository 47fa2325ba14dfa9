// A member's part in catching up blocks whose bytes change while their CRC does not (rule C15).
//
// A primary of release 0.3 or older skips such blocks. In a backfill, the member therefore lists
// all blocks as suspect, which makes that primary copy the whole chunk. During peering the primary
// also reads from the member and needs a true listing, so the member fetches the blocks itself.
#pragma once

#include <map>

#include "absl/synchronization/mutex.h"
#include "chunkserver/replication/integrity/block_repair.h"
#include "chunkserver/replication/parts.h"

namespace cairn {

// Thread-safe.
class EqualCrcGuard {
 public:
  EqualCrcGuard(const ReplicationParts& parts, BlockRepair& repair)
      : parts_(parts), repair_(repair) {}

  void NoteCatchUp(const v1::BeginCatchUpRequest& request);
  // Call it for each block listing. Returns whether that must show all blocks as suspect.
  bool DemandWholeCopy(PgId group, ChunkId id, ServerId caller);
  // Call it before each piece of a catch-up is stored. REQUIRES: the chunk is held.
  Status PrepareInstall(const GroupRow& group, const BlockInstall& install, ChunkGate& gate);

 private:
  bool HasOldPrimary(const GroupRow& group) const;
  // Returns the runs that `install` changes without changing their CRC.
  Result<std::vector<BlockRange>> FindHiddenChanges(const ChunkBlocks& own,
                                                    const BlockInstall& install);
  Status FetchSkippedBlocks(const GroupRow& group, const ChunkBlocks& own, uint64_t stamp,
                            ChunkGate& gate);
  Status KeepOnce(const GroupRow& group, const ChunkInfo& own, ChunkGate& gate);

  const ReplicationParts& parts_;
  BlockRepair& repair_;
  mutable absl::Mutex mu_;
  std::map<PgId, Epoch> old_primaries_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
