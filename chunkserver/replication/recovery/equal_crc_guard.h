// A member's part in catching up blocks whose bytes change while their CRC does not (rule C15).
//
// A primary of release 0.3 or older skips such blocks, so the member fetches them itself. That may
// outlast the primary's call, so a retry resumes it. A chunk that keeps changing would never be
// done that way. After a slow fetch, a backfilled member therefore lists all blocks as suspect,
// which makes the primary send them. It must not do so earlier: the primary may need them for a
// repair.
#pragma once

#include <map>
#include <optional>

#include "absl/synchronization/mutex.h"
#include "chunkserver/replication/core/chunk_copy.h"
#include "chunkserver/replication/integrity/block_repair.h"
#include "chunkserver/replication/parts.h"

namespace cairn {

// Thread-safe.
class EqualCrcGuard {
 public:
  EqualCrcGuard(const ReplicationParts& parts, BlockRepair& repair)
      : parts_(parts), repair_(repair) {}

  void NoteCatchUp(const v1::BeginCatchUpRequest& request);
  bool HasOldPrimary(const GroupRow& group) const;
  // Call it for each block listing. Returns whether that must show all blocks as suspect.
  bool DemandWholeCopy(PgId group, ChunkId id, ServerId caller);
  // Call it before each piece of a catch-up is stored. REQUIRES: the chunk is held.
  Status PrepareInstall(const GroupRow& group, const BlockInstall& install, ChunkGate& gate);

 private:
  // Returns the runs that `install` changes without changing their CRC.
  Result<std::vector<BlockRange>> FindHiddenChanges(const ChunkBlocks& own,
                                                    const BlockInstall& install);
  Status CompareWithOldPrimary(const GroupRow& group, const std::optional<ChunkBlocks>& own,
                               const ChunkInfo& coming, ChunkGate& gate);
  Status FetchSkippedBlocks(const GroupRow& group, const ChunkBlocks& own, const ChunkCopy& primary,
                            uint64_t stamp, ChunkGate& gate);
  Status KeepOnce(const GroupRow& group, const ChunkInfo& own, ChunkGate& gate);

  const ReplicationParts& parts_;
  BlockRepair& repair_;
  mutable absl::Mutex mu_;
  std::map<PgId, Epoch> old_primaries_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
