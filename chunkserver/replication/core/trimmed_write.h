// What is left of a write when a trim has reached a replica before it did (rule C9).
#pragma once

#include <cstdint>
#include <vector>

#include "chunkserver/store/chunk_store.h"

namespace cairn {

// Returns where the chunk ends after those cuts of `trim` that the writer did not know.
uint64_t EndAfterTrim(const FileState& trim, ChunkId id, uint64_t generation);
inline uint64_t EndAfterTrim(const FileState& trim, const ChunkWrite& write) {
  return EndAfterTrim(trim, write.id, write.file.generation);
}

// Returns the part of `write` before `end`. `crcs` gets its CRCs, and must outlive the result.
// REQUIRES: the write begins before `end`, and its bytes match its CRCs.
ChunkWrite ClipWrite(ChunkWrite write, uint64_t end, std::vector<uint32_t>& crcs);

}  // namespace cairn
