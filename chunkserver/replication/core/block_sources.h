// Which copies may replace a block of this disk that cannot be trusted.
#pragma once

#include <cstdint>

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

}  // namespace cairn
