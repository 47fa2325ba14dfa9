#include "chunkserver/store/sparse_chunks.h"

#include <algorithm>
#include <array>
#include <cstring>

#include "chunkserver/store/chunk_change.h"
#include "common/crc32c.h"

namespace cairn {

bool IsAllZeros(std::span<const std::byte> bytes) {
  return bytes.empty() || (bytes.front() == std::byte{0} &&
                           std::memcmp(bytes.data(), bytes.data() + 1, bytes.size() - 1) == 0);
}

// SEEK_HOLE would also report preallocated blocks, whose copies must keep their space.
bool IsSparse(StoreParts& parts, const ChunkBlocks& blocks) {
  static const uint32_t zero_crc = Crc32c(std::array<std::byte, kBlockSize>{});
  if (std::ranges::find(blocks.crcs, zero_crc) == blocks.crcs.end()) return false;
  const std::optional<uint64_t> bytes = parts.files.AllocatedBytes(blocks.info.id);
  return bytes && *bytes + kBlockSize <= uint64_t{blocks.info.present_blocks} * kBlockSize;
}

Status PunchPresentBlocks(StoreParts& parts, Chunk& chunk, const std::vector<uint32_t>& blocks) {
  ASSIGN_OR_RETURN(const std::shared_ptr<File> file, OpenToChange(parts, chunk));
  const uint64_t end = blocks.empty() ? 0 : (uint64_t{blocks.back()} + 1) * kBlockSize;
  ASSIGN_OR_RETURN(const uint64_t size, chunk.FileSize());
  if (size < end) {
    RETURN_IF_ERROR(file->Truncate(end));
    chunk.NoteWritten(end);
  }
  return EraseBlocks(parts, chunk, blocks);
}

}  // namespace cairn
