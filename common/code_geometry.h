// Where an erasure code puts the blocks of a chunk. This is part of the stored format
// (docs/formats/coded_chunks.md), and must never change (rule E5).
#pragma once

#include <cstdint>

#include "common/ids.h"

namespace cairn {

inline constexpr uint32_t kCellBytes = 256u << 10;
inline constexpr uint32_t kCellBlocks = kCellBytes / kBlockSize;
inline constexpr uint32_t kMinDataParts = 2;
inline constexpr uint32_t kMaxDataParts = 12;
inline constexpr uint32_t kMaxParityParts = 4;
// Every part of a chunk below this index has an index of 32 bits.
inline constexpr uint64_t kMaxCodedChunks = (uint64_t{1} << 32) / (kMaxDataParts + kMaxParityParts);

// The cells of a chunk go round the data parts. A *row* is one block of each part, and the parity
// blocks of a row are computed from its data blocks. The default value stands for no code.
struct CodeGeometry {
  uint32_t data_parts = 0;
  uint32_t parity_parts = 0;

  constexpr bool is_coded() const { return data_parts != 0; }
  constexpr uint32_t parts() const { return data_parts + parity_parts; }
  constexpr bool IsValid() const {
    return data_parts >= kMinDataParts && data_parts <= kMaxDataParts && parity_parts >= 1 &&
           parity_parts <= kMaxParityParts;
  }

  // The rest requires a valid code.
  constexpr uint32_t PartOfBlock(uint32_t block) const { return block / kCellBlocks % data_parts; }
  constexpr uint32_t RowOfBlock(uint32_t block) const {
    return (block / kCellBlocks / data_parts * kCellBlocks) + (block % kCellBlocks);
  }
  // The result may lie beyond the chunk.
  constexpr uint32_t BlockAt(uint32_t part, uint32_t row) const {
    return (((row / kCellBlocks * data_parts) + part) * kCellBlocks) + (row % kCellBlocks);
  }
  constexpr uint32_t CountRows(uint32_t chunk_size) const {
    return (chunk_size / kCellBytes + data_parts - 1) / data_parts * kCellBlocks;
  }

  // Each part is stored as a chunk of its own.
  constexpr uint32_t StoredIndex(uint32_t index, uint32_t part) const {
    return (index * parts()) + part;
  }
  constexpr uint32_t ChunkOfStored(uint32_t stored_index) const { return stored_index / parts(); }
  constexpr uint32_t PartOfStored(uint32_t stored_index) const { return stored_index % parts(); }

  bool operator==(const CodeGeometry&) const = default;
};

}  // namespace cairn
