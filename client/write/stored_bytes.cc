#include "client/write/stored_bytes.h"

#include <algorithm>

#include "common/block_range.h"

namespace cairn::client {

uint32_t NewestBlockCounts::Note(uint32_t index, ChunkVersion version, uint32_t blocks,
                                 uint64_t generation) {
  Count& newest = newest_[index];
  // A new generation may have come with a top in another group, whose versions are unrelated.
  if (version == ChunkVersion() ||
      std::pair(generation, version) >= std::pair(newest.generation, newest.version)) {
    newest = {version, blocks, generation};
  }
  return newest.blocks;
}

PresentBlocks PresentIn(const v1::FileMap& file) {
  PresentBlocks present;
  for (const v1::SparseChunk& chunk : file.sparse()) present[chunk.index()] = chunk.blocks();
  return present;
}

uint64_t StoredBytes(const RunSet& runs, const PresentBlocks& present, uint32_t chunk_size,
                     uint64_t size) {
  const uint64_t blocks_end = BlockEnd(size);
  const auto inside = [&](uint64_t first, uint64_t end) {
    const uint64_t from = std::min(first * chunk_size, blocks_end);
    return std::min(end * chunk_size, blocks_end) - from;
  };
  uint64_t bytes = 0;
  for (const auto& [first, end] : runs.runs()) bytes += inside(first, end);
  for (const auto& [index, blocks] : present) {
    if (!runs.Contains(index)) continue;
    bytes += uint64_t{blocks} * kBlockSize;
    bytes -= inside(index, uint64_t{index} + 1);
  }
  return bytes;
}

}  // namespace cairn::client
