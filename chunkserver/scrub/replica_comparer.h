// Finds active members that hold different bytes under the same version (rules C6 and C15). The
// primary runs it. A majority decides nothing, because two replicas may have missed the same write.
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "chunkserver/replication/core/chunk_copy.h"
#include "chunkserver/replication/integrity/block_repair.h"
#include "chunkserver/replication/parts.h"

namespace cairn {

// Both comparisons repair a block whose right version is known, and otherwise have each member save
// and report its own. They return the number of repaired chunks. Calls block. Thread-compatible.
class ReplicaComparer {
 public:
  ReplicaComparer(const ReplicationParts& parts, BlockRepair& repair, GroupRowPtr row)
      : parts_(parts), repair_(repair), row_(std::move(row)) {}

  // `own` is what this disk has just read. REQUIRES: the range lies in one DivergedPiece.
  Result<uint64_t> ComparePiece(ChunkId id, BlockRange range, const BlockCheck& own);
  // Finds the blocks that only some members have.
  Result<uint64_t> CompareDigests();
  // Whether some member has failed to save its version. The comparison continues after that.
  bool has_unsaved() const { return has_unsaved_; }

 private:
  struct Replica {
    ChunkCopy copy;
    BlockHashes hashes;  // Indexed by block. An absent block has the hash of no bytes.
  };
  // Compares the range while no write is in flight.
  Result<uint64_t> Examine(ChunkId id, BlockRange range);
  // Has the members save the differing blocks whose right version is unknown. Returns the others,
  // with their data. REQUIRES: the chunk is held.
  Result<v1::DivergedPiece> SaveOrDecide(ChunkId id, BlockRange range);
  // Returns this disk's copy and those of the same version.
  Result<std::vector<Replica>> FetchReplicas(ChunkId id, BlockRange range);
  static bool Differ(const std::vector<Replica>& replicas, uint32_t block);
  // Returns null unless the rows show which replica is right.
  static const Replica* FindAuthority(const std::vector<Replica>& replicas, uint32_t block);

  const ReplicationParts& parts_;
  BlockRepair& repair_;
  const GroupRowPtr row_;
  bool has_unsaved_ = false;
};

}  // namespace cairn
