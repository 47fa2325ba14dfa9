// Which copies may replace a block of this disk that cannot be trusted.
#pragma once

#include <cstdint>
#include <span>

#include "cairn/v1/chunk.pb.h"
#include "chunkserver/replication/core/group_row.h"
#include "chunkserver/store/chunk_store.h"

namespace cairn {

// What another member has of a chunk.
struct BlockSource {
  ServerId server;
  v1::ListBlocksResponse blocks;
};

// Both are false if the source lacks the block or suspects it. REQUIRES: `own` has the block.

// The block does not match its CRC (rule C12).
bool MayReplaceDamaged(const GroupRow& row, const ChunkBlocks& own, uint32_t block,
                       const BlockSource& source);
// The block was being written at an unclean stop.
bool MayReplaceSuspect(const GroupRow& row, const ChunkBlocks& own, uint32_t block,
                       const BlockSource& source);
// Returns whether the source has the block with the expected CRC. If neither of the above holds, it
// may have missed a write that kept the CRC, and is only a last resort (rule C15).
bool HasExpectedCrc(const ChunkBlocks& own, uint32_t block, const BlockSource& source);

// What the remains of a damaged block say about such a candidate.
enum class Resemblance {
  kSame,        // They differ in fewer bytes than a write needs to keep the CRC.
  kUnknown,     // Ordinary damage explains the difference.
  kSuspicious,  // A checksum inside the block seems to differ, as after a write.
};
Resemblance CompareWithRemains(std::span<const std::byte> candidate,
                               std::span<const std::byte> remains);

}  // namespace cairn
