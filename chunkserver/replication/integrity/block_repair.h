// Mends chunks of this disk from the copies of other members. Calls block, so this is for worker
// threads that may wait for peers.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "chunkserver/replication/core/block_sources.h"
#include "chunkserver/replication/layers/part_repair.h"
#include "chunkserver/replication/parts.h"
#include "chunkserver/replication/peers/block_hashes.h"

namespace cairn {

Result<ChunkRead> FetchFromStore(ChunkStore& store, const v1::FetchBlocksRequest& request);

// Thread-safe.
class BlockRepair {
 public:
  BlockRepair(const ReplicationParts& parts, PartRepair& part_repair)
      : parts_(parts), part_repair_(part_repair) {}

  // A part of a coded chunk has no other copy, so RepairRange() and the healing of suspect blocks
  // pass it on to this.
  PartRepair& part_repair() { return part_repair_; }

  // Finds the blocks of `range` that do not match here and replaces them by a member's: one of the
  // same version and stamp, or else see CheckCandidate. The chunk is held meanwhile.
  // kIoError: no reachable member has a good copy of some block; the chunk is listed as damaged.
  // kUnavailable: the chunk could not be held in time, a member that may have a copy did not
  // answer, or it could not be put in place here.
  Status RepairRange(PgId group, Epoch epoch, ChunkId id, BlockRange range);

  // The chunk is absent here and must exist (rule C10): copied whole from an active member that has
  // it. kIoError: no active member has it, or a good copy of it. kUnavailable: one did not answer,
  // or it could not be put in place here. kStaleGeneration: it was removed since the reader knew
  // the file in `generation`. With `may_be_new` it is no error if all active members lack it.
  Status RepairMissing(PgId group, Epoch epoch, ChunkId id, uint64_t generation,
                       bool may_be_new = false);

  // Copies a chunk that is absent here whole from `from`; nothing if it is absent there too.
  // kCorruption: it is damaged there. kNoSpace. kUnavailable: `from` did not answer.
  // The copy is cut by `trim` before it is stored. REQUIRES: the chunk is held.
  Status CopyMissing(const GroupRow& group, ChunkId id, ServerId from,
                     const std::optional<FileState>& trim);
  // Does the same for a recovery, with the trim that is remembered here if the group serves. Before
  // that the members are made equal, and a trim that one of them has missed comes again.
  Status RecoverMissing(const GroupRow& group, ChunkId id, ServerId from);

  // Replaces the group's suspect blocks from members that certainly have them as they were or
  // newer. A block that matches nowhere is adopted as it is. It may have decayed, so it stays
  // suspect while the members that may have its chunk are silent. kUnavailable: a copy could not be
  // fetched or stored, or the group has waited only briefly for a member, which may be starting
  // too. Only the group's recovery job may call this.
  Status HealSuspects(const GroupRow& group, const WitnessPatience& patience);
  // The same for one chunk of a group that serves. Any thread may call it.
  Status HealTornChunk(const GroupRow& group, ChunkId id);

  // The blocks from `first` that have `crcs` at `from`, which may be this server. kCorruption: it
  // does not have them so. Any other failure, which says nothing about its blocks: kUnavailable.
  Status Fetch(const GroupRow& group, ChunkId id, ServerId from, uint32_t first,
               std::span<const uint32_t> crcs, std::span<std::byte> out);
  // The same for whatever the blocks hold, be they suspect or not.
  Status FetchUnverified(const GroupRow& group, ChunkId id, ServerId from, uint32_t first,
                         std::span<std::byte> out);
  Result<v1::ListBlocksResponse> FetchBlockList(const GroupRow& group, ChunkId id, ServerId from);
  // Returns the primary's blocks, whatever their CRCs are. Fails as Fetch does.
  Result<ChunkRead> FetchFromPrimary(const GroupRow& group, ChunkId id, BlockRange range);
  // `from` may be this server.
  Result<BlockHashes> FetchHashes(const GroupRow& group, ChunkId id, ServerId from,
                                  BlockRange range);
  // Compares a block from a copy that may be outdated with the remains of the one that `holder`
  // cannot read. Returns whether they prove it right. kCorruption: it must not be used.
  Result<bool> CheckCandidate(const GroupRow& group, ChunkId id, uint32_t block, ServerId holder,
                              std::span<const std::byte> candidate);

 private:
  struct Copies {
    std::vector<BlockSource> found;
    bool active_silent = false;  // an active member did not answer
    bool silent = false;         // some member did not
  };
  // Returns what the other members have of the chunk. Those in `hung` are not asked, and one that
  // lets its deadline pass is added.
  Copies FindCopies(const GroupRow& group, ChunkId id, bool active_only, std::set<ServerId>& hung);
  Result<ChunkRead> AskForBlocks(ServerId from, const v1::FetchBlocksRequest& request);
  // As Fetch, for the blocks from `first` that fill `out`, as `copy` lists them.
  Status FetchInto(const GroupRow& group, ChunkId id, const BlockSource& copy, uint32_t first,
                   std::span<std::byte> out);
  // As FetchInto, and the block is in place here. kUnavailable also when that failed. If it is
  // other bytes than were written here last, they may be what the last request wrote: `own` forgets
  // it.
  Status CopyBlock(const GroupRow& group, ChunkBlocks& own, uint32_t block, const BlockSource& copy,
                   bool may_be_outdated);
  // Takes the block from the first copy that `may_replace` it. kCorruption: there is none.
  Status CopyBlockFromAny(const GroupRow& group, ChunkBlocks& own, uint32_t block,
                          const Copies& copies, decltype(&MayReplaceDamaged) may_replace);
  Status CopyWhole(const GroupRow& group, const BlockSource& copy,
                   const std::optional<FileState>& trim);
  // Ok: it matches, or does again. kCorruption: there is no good copy.
  Status RepairBlock(const GroupRow& group, ChunkBlocks& own, uint32_t block,
                     std::optional<Copies>& copies);
  Status HealChunk(const GroupRow& group, ChunkId id, Duration waited,
                   const WitnessPatience& patience, std::set<ServerId>& hung);

  const ReplicationParts& parts_;
  PartRepair& part_repair_;
  SystemClock clock_;
};

}  // namespace cairn
