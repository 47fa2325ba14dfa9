// Runs of blocks within one chunk.
#pragma once

#include <cstddef>
#include <cstdint>

#include "common/ids.h"

namespace cairn {

// The blocks [first, end).
struct BlockRange {
  uint32_t first = 0;
  uint32_t end = 0;

  uint32_t count() const { return end - first; }
  bool Overlaps(const BlockRange& other) const { return first < other.end && other.first < end; }
};

inline constexpr BlockRange kWholeChunk{0, kMaxChunkSize / kBlockSize};

// Returns the blocks that these bytes of a chunk touch.
inline BlockRange BlocksOf(uint32_t offset, size_t length) {
  const uint64_t end = uint64_t{offset} + length;
  return {offset / kBlockSize, static_cast<uint32_t>((end + kBlockSize - 1) / kBlockSize)};
}

}  // namespace cairn
