// A hole over a lower layer is a present block of zeros without space (decision 0058). No row says
// which blocks those are, so in a chunk that has any, every block of zeros counts as one.
// REQUIRES of all that take a Chunk: its lock is held.
#pragma once

#include <span>
#include <vector>

#include "chunkserver/store/store_parts.h"

namespace cairn {

bool IsAllZeros(std::span<const std::byte> bytes);

// Returns whether the chunk's file occupies less space than its present blocks would.
bool IsSparse(StoreParts& parts, const ChunkBlocks& blocks);

// Turns the blocks into holes of the file, which is created or extended if need be. The caller
// gives them the CRC of zeros. REQUIRES: the lock is exclusive, and `blocks` is sorted.
Status PunchPresentBlocks(StoreParts& parts, Chunk& chunk, const std::vector<uint32_t>& blocks);

}  // namespace cairn
