// What recovery removes or overwrites on the word of another member is kept in aside/, because that
// member may be the damaged one (decision 0026). A returning disk may have many such chunks, so
// nothing here is flushed, and the files give way before the disk is nearly full.
#pragma once

#include "chunkserver/store/store_parts.h"

namespace cairn {

// See ChunkStore::DropAside and CopyAside. REQUIRES: the chunk's lock is held exclusively.
Status DropChunkAside(StoreParts& parts, Chunk& chunk);
Status CopyChunkAside(StoreParts& parts, Chunk& chunk);

// Deletes files of aside/, the oldest first, while the disk is short of room. Returns how many.
Result<size_t> FreeAsideIfShort(StoreParts& parts);

}  // namespace cairn
