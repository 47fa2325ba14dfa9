// Which blocks a coded chunk has, and the CRCs that its writer gave them. Each parity part ends
// with it (docs/formats/coded_chunks.md).
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "chunkserver/replication/core/block_range.h"
#include "common/code_geometry.h"
#include "common/status.h"
#include "rpc/payload.h"

namespace cairn {

uint32_t CrcOfZeroBlock();

struct ChunkManifest {
  enum class Block : uint8_t { kAbsent, kZeros, kData };

  ChunkManifest(ChunkId chunk, uint32_t size_bytes, uint64_t layer_generation);

  // kCorruption unless the bytes are a manifest of this chunk.
  static Result<ChunkManifest> Parse(ChunkId chunk, std::span<const std::byte> bytes);
  // Returns whole blocks.
  Payload Serialize() const;

  // Blocks beyond the chunk are absent.
  Block Get(uint32_t block) const { return block < blocks.size() ? blocks[block] : Block::kAbsent; }
  uint32_t CrcOf(uint32_t block) const {
    return Get(block) == Block::kData ? crcs[block] : CrcOfZeroBlock();
  }
  void Set(uint32_t block, Block kind, uint32_t crc);

  // Returns what a part has in this row. A parity block exists if its row has any data.
  Block InPart(const CodeGeometry& code, uint32_t part, uint32_t row) const;
  // Returns the smallest range that has all data of the part within `rows`. It may be empty.
  BlockRange DataRows(const CodeGeometry& code, uint32_t part, BlockRange rows) const;
  // Returns whether `bytes` are these rows of the data part (rule E4).
  bool Matches(const CodeGeometry& code, uint32_t part, uint32_t first_row,
               std::span<const std::byte> bytes) const;

  ChunkId id;
  uint32_t chunk_size;
  uint64_t generation;
  std::vector<Block> blocks;
  std::vector<uint32_t> crcs;
};
using ChunkManifestPtr = std::shared_ptr<const ChunkManifest>;

}  // namespace cairn
