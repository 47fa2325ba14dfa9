#include "chunkserver/replication/core/trimmed_write.h"

#include <algorithm>

#include "chunkserver/replication/core/block_range.h"
#include "common/crc32c.h"

namespace cairn {

uint64_t EndAfterTrim(const FileState& trim, ChunkId id, uint64_t generation) {
  const uint64_t start = uint64_t{id.index} * trim.chunk_size;
  uint64_t end = trim.chunk_size;
  for (const FileCut& cut : trim.cuts) {
    if (cut.generation <= generation) continue;
    end = std::min(end, cut.length > start ? cut.length - start : 0);
  }
  return end;
}

ChunkWrite ClipWrite(ChunkWrite write, uint64_t end, std::vector<uint32_t>& crcs) {
  if (write.fill != FillKind::kNone) {
    // A block reads as zeros behind a cut and where it is filled, so it may be filled whole.
    const uint64_t blocks_end = (end + kBlockSize - 1) / kBlockSize * kBlockSize;
    const uint64_t left = std::min<uint64_t>(write.fill_bytes, blocks_end - write.offset);
    write.fill_bytes = static_cast<uint32_t>(left);
    return write;
  }
  write.data = write.data.first(std::min<uint64_t>(write.data.size(), end - write.offset));
  const BlockRange blocks = BlocksOf(write.offset, write.data.size());
  crcs.assign(write.crcs.begin(), write.crcs.begin() + blocks.count());
  const uint64_t last_block = uint64_t{blocks.end - 1} * kBlockSize;
  const size_t last_piece = last_block > write.offset ? last_block - write.offset : 0;
  crcs.back() = Crc32c(write.data.subspan(last_piece));
  write.crcs = crcs;
  return write;
}

}  // namespace cairn
