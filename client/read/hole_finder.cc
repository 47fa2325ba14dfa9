#include "client/read/hole_finder.h"

#include <algorithm>

#include "common/block_range.h"

namespace cairn::client {

Result<uint64_t> HoleFinder::FindBlock(ReadableFile& file, const KnownExtents& known,
                                       uint64_t offset, bool present) const {
  const auto index =
      static_cast<uint32_t>(known.chunk_begin / (known.chunk_end - known.chunk_begin));
  ASSIGN_OR_RETURN(const std::vector<bool> blocks,
                   chunks_->FetchPresent(file, index, zeros_are_data_, Deadline::After(timeout_)));
  for (uint64_t at = offset; at < known.chunk_end; at = BlockStart(at) + kBlockSize) {
    const uint64_t block = (at - known.chunk_begin) / kBlockSize;
    if ((block < blocks.size() && blocks[block]) == present) return at;
  }
  return known.chunk_end;
}

Result<uint64_t> HoleFinder::NextData(ReadableFile& file, uint64_t offset) const {
  for (;;) {
    const KnownExtents known = file.ExtentsFrom(offset);
    if (offset >= known.size) {
      return Fail(ErrorCode::kBeyondEnd, "inode {} has no data after offset {}", file.id(), offset);
    }
    if (known.buffered && known.buffered->first <= offset) return offset;
    const uint64_t buffered = known.buffered ? known.buffered->first : known.size;
    uint64_t found = known.next_chunk.value_or(known.size);
    if (known.written) {
      ASSIGN_OR_RETURN(found, FindBlock(file, known, offset, /*present=*/true));
    }
    offset = std::min(buffered, found);
    if (offset < known.size && (offset == buffered || offset < known.chunk_end)) return offset;
  }
}

Result<uint64_t> HoleFinder::NextHole(ReadableFile& file, uint64_t offset, uint64_t limit) const {
  for (bool first = true;; first = false) {
    const KnownExtents known = file.ExtentsFrom(offset);
    if (offset >= known.size && first) {
      return Fail(ErrorCode::kBeyondEnd, "inode {} ends before offset {}", file.id(), offset);
    }
    if (offset >= known.size) return known.size;
    if (offset >= limit) return offset;
    if (known.buffered && known.buffered->first <= offset) {
      offset = known.buffered->second;
      continue;
    }
    if (!known.written) return offset;
    ASSIGN_OR_RETURN(const uint64_t found, FindBlock(file, known, offset, /*present=*/false));
    if (found < known.chunk_end && (!known.buffered || found < known.buffered->first)) {
      return std::min(found, known.size);
    }
    offset = found;
  }
}

Status HoleFinder::FindOrigins(ReadableFile& file, FileOrigins& origins) const {
  if (origins.offset >= file.Size()) return {ErrorCode::kBeyondEnd, "the offset is past the end"};
  const KnownExtents known = file.ExtentsFrom(origins.offset);
  origins.count = 1;
  origins.runs[0] = {known.next_chunk.value_or(known.size), 0};
  if (!known.written) return OkStatus();
  const auto index =
      static_cast<uint32_t>(known.chunk_begin / (known.chunk_end - known.chunk_begin));
  v1::MapChunkRequest request;
  request.set_wants_origins(true);
  ASSIGN_OR_RETURN(const v1::MapChunkResponse map,
                   chunks_->FetchMap(file, index, request, Deadline::After(timeout_)));
  // A lost chunk must not pass for a hole.
  origins.runs[0] = {known.chunk_end, FileOrigins::kUnknownLayer};
  if (map.absent()) return OkStatus();
  uint64_t end = known.chunk_begin;
  size_t count = 0;
  for (const v1::BlockOrigin& origin : map.origins()) {
    end += uint64_t{origin.blocks()} * kBlockSize;
    if (end > known.chunk_end || count == origins.runs.size()) break;
    if (end <= origins.offset) continue;
    origins.runs[count++] = {end,
                             origin.is_truncated() ? FileOrigins::kUnknownLayer : origin.layer()};
  }
  origins.count = std::max<size_t>(count, 1);
  return OkStatus();
}

}  // namespace cairn::client
