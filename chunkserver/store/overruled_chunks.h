// What recovery removes or overwrites on the word of another member is kept in aside/, because that
// member may be the damaged one (decision 0026). A returning disk may have many such chunks, so
// nothing here is flushed, and the files give way before they keep groups off the disk.
#pragma once

#include "chunkserver/store/store_parts.h"

namespace cairn {

// See ChunkStore::DropAside and CopyAside. REQUIRES: the chunk's lock is held exclusively.
Status DropChunkAside(StoreParts& parts, Chunk& chunk);
Status CopyChunkAside(StoreParts& parts, Chunk& chunk);

// Deletes what recovery has put into aside/, the oldest first, while the disk is short of room.
// Returns how many files. Those of fsck and of a restore may be the only copies, and stay.
Result<size_t> FreeAsideIfShort(StoreParts& parts);
// The same for a store that is not open.
Result<size_t> FreeAsideIfShort(ChunkFiles& files);

// Updates `parts.reclaimable_bytes` from a sample of the files. An estimate is enough, because they
// are all deleted before the disk is full. REQUIRES: `aside_cleanup` is held.
Status MeasureAside(StoreParts& parts);

}  // namespace cairn
