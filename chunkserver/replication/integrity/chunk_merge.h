// Makes this server's copy of one chunk the newest that any member has (decision 0026). A block
// that the newest copy cannot deliver comes from the first of these that has it:
//  1. a copy with the CRC that the newest one expects, unless it may have missed a write there;
//  2. an older copy for which another vouches;
//  3. the suspect bytes of the newest or of such a copy, which are thereby adopted, except for
//     sectors on which two other copies agree;
//  4. this server's own copy, although nobody vouches for it. That is logged.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <vector>

#include "chunkserver/replication/core/chunk_copy.h"
#include "chunkserver/replication/integrity/block_repair.h"
#include "chunkserver/replication/parts.h"

namespace cairn {

// Calls block, so this is for worker threads. Thread-compatible.
class ChunkMerge {
 public:
  // REQUIRES: `copies` is ranked and not empty, and outlives this. The chunk is held.
  ChunkMerge(const ReplicationParts& parts, BlockRepair& repair, const GroupRow& group,
             const std::vector<ChunkCopy>& copies);

  // Leaves out step 4, so that Run() fails instead.
  void RefuseUnvouchedBlocks() { takes_unvouched_ = false; }

  // Changes the chunk in one step or not at all, and returns whether it did. Nothing is synced.
  // kCorruption: some block can be had from nobody. kNoSpace. kUnavailable: a member is silent.
  Result<bool> Run();

 private:
  // Torn blocks come in runs, so their bytes are fetched ahead.
  struct Unverified {
    BlockRange blocks;
    std::vector<std::byte> bytes;
  };

  const ChunkCopy& newest() const { return copies_.front(); }
  // Returns the copy whose bytes count where CRCs are equal.
  const ChunkCopy& Reference() const;
  // Adds the blocks to `doubted_` that `copy` has with the newest CRC, but maybe with other bytes.
  Status FindDoubted(const ChunkCopy& copy);
  Status TakeInPlaceOf(const ChunkCopy& donor, const ChunkCopy& copy, uint32_t block);
  // From the first to the last block that has to be fetched or verified.
  BlockRange Span() const;
  bool IsSettled(uint32_t block) const;
  // Takes a run of the newest copy's blocks with one call. Returns the end of what it took.
  Result<uint32_t> TakeRun(uint32_t first);
  Status TakeBlock(uint32_t block);
  // Takes the block as `donor` lists it, from any copy that has it so. kCorruption: none has.
  Status TakeAsListed(const ChunkCopy& donor, uint32_t block);
  Status TakeSuspect(const ChunkCopy& donor, uint32_t block);
  Status OutvoteSectors(const ChunkCopy& donor, uint32_t block);
  // The bytes stay valid until the next call for the same copy.
  Result<std::span<const std::byte>> FetchUnverified(const ChunkCopy& from, uint32_t block);
  Status Fetch(const ChunkCopy& from, BlockRange blocks);
  // The result now has a block that the newest copy's last request may have overwritten.
  void NoteOlderBlock(const ChunkCopy& donor);
  bool ChangesAnything() const;
  Status Install();
  std::span<std::byte> BytesAt(BlockRange blocks);

  const ReplicationParts& parts_;
  BlockRepair& repair_;
  const GroupRow& group_;
  const std::vector<ChunkCopy>& copies_;
  const ChunkCopy* own_ = nullptr;        // null if this server lacks the chunk
  std::vector<const ChunkCopy*> donors_;  // the newest copy, and those that are vouched for
  std::set<uint32_t> doubted_;
  BlockRange span_{0, 0};
  std::vector<std::byte> data_;  // of span_
  std::vector<uint32_t> crcs_;   // of span_
  std::map<ServerId, Unverified> unverified_;
  BlockInstall install_;
  bool own_block_is_bad_ = false;
  bool takes_unvouched_ = true;
  size_t unvouched_blocks_ = 0;
};

}  // namespace cairn
