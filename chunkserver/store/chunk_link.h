// Gives a chunk the file of another by a hard link, so that a fold copies no bytes (decision 0058).
// A chunk gets a private copy of a shared file before it changes.
// REQUIRES: the locks of the chunks are held exclusively.
#pragma once

#include "chunkserver/store/chunk_store.h"
#include "chunkserver/store/store_parts.h"

namespace cairn {

// See ChunkStore::Link.
Status LinkChunk(StoreParts& parts, Chunk& source, Chunk& target, const ChunkInfo& wanted);

// Does nothing if the file has one link. The copy is durable on return.
Status UnshareFile(StoreParts& parts, Chunk& chunk);

}  // namespace cairn
