// What has to be sent to make a member's copy of a chunk equal to the primary's.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "cairn/v1/chunk.pb.h"
#include "chunkserver/replication/core/block_range.h"
#include "chunkserver/store/chunk_store.h"

namespace cairn {

// The last writes to unsealed chunks may not have reached every member.
enum class ListScope { kUnsealed, kAll };
// The chunks that a member has of one group.
using ChunkListing = std::map<ChunkId, v1::ChunkSummary>;

inline uint64_t PresentBytes(const ChunkInfo& info) {
  return uint64_t{info.present_blocks} * kBlockSize;
}

// Returns whether the member's copy is exactly as `own` describes it.
bool IsEqualCopy(const ChunkInfo& own, const v1::ChunkSummary& theirs);
// Returns whether the listing has the chunk exactly as `own` describes it.
bool IsListedEqual(const ChunkListing& listing, const ChunkInfo& own);
// Returns whether the copies have one version and one stamp, and yet hold other bytes.
bool DiffersInBlocksOnly(const ChunkInfo& own, const v1::ChunkSummary& theirs);

// Each has an entry for each block.
struct BlockDifference {
  std::vector<bool> copy;      // The member needs this block.
  std::vector<bool> absent;    // The member has this block and must not.
  std::vector<bool> same_crc;  // Only the bytes can show whether the member needs it (rule C15).
};
BlockDifference DifferenceOf(const ChunkBlocks& own, const v1::ListBlocksResponse& theirs);
// Splits the marked blocks into runs, of which none is longer than `longest`.
std::vector<BlockRange> PiecesOf(const std::vector<bool>& marked, uint32_t longest);
// Covers the marked blocks with few ranges of that length, which may include unmarked ones.
std::vector<BlockRange> SpansOf(const std::vector<bool>& marked, uint32_t longest);

// Returns the row that the member records between two pieces of a copy. The copy may break off
// there, so the row claims only what holds for the old and the new blocks alike.
ChunkInfo HalfCopiedRow(ChunkInfo own, const v1::ListBlocksResponse& theirs);
// Only the pieces of a chunk that is new to its member have no epoch, and the last piece has one.
inline bool IsHalfCopy(const ChunkInfo& info) {
  return info.version.epoch == Epoch();
}

// Returns whether a syncing member must be asked to keep its copy aside before `own` overwrites it,
// because that may hold writes which `own` never had. `was_unheard`: the primary has served without
// hearing this member or any other witness.
bool MustAskToKeep(const ChunkInfo& own, const ChunkInfo& theirs, bool was_unheard);

}  // namespace cairn
