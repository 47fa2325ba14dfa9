#include "chunkserver/store/overruled_chunks.h"

#include <algorithm>
#include <vector>

#include "chunkserver/store/chunk_change.h"
#include "common/disk_room.h"
#include "common/logging.h"

namespace cairn {
namespace {

constexpr size_t kAsideCopyBytes = size_t{256} << 10;

// This holds a little before the disk is nearly full, so that aside/ is never the cause of that.
Result<bool> IsShortOfRoom(StoreParts& parts) {
  ASSIGN_OR_RETURN(const DiskSpace space, parts.files.Space());
  return space.available_bytes < (space.total_bytes / 16) + (2 * kLargestAdmissionReserve);
}

AsideFile AsideFileOfNow(const StoreParts& parts, ChunkId id) {
  return {id, std::max<int64_t>(0, parts.clock.WallNow().seconds)};
}

// Pieces of zeros are left out, so that the copy of a sparse chunk is sparse.
Status CopyBytesTo(Chunk& chunk, File& copy) {
  ASSIGN_OR_RETURN(const uint64_t size_bytes, chunk.FileSize());
  std::vector<std::byte> piece;
  for (uint64_t offset = 0; offset < size_bytes; offset += kAsideCopyBytes) {
    piece.resize(std::min<uint64_t>(kAsideCopyBytes, size_bytes - offset));
    RETURN_IF_ERROR(chunk.ReadBytes(offset, piece));
    const auto is_zero = [](std::byte value) { return value == std::byte{0}; };
    if (std::all_of(piece.begin(), piece.end(), is_zero)) continue;
    RETURN_IF_ERROR(copy.Write(offset, piece));
  }
  return copy.Truncate(size_bytes);
}

Status WriteAsideCopy(StoreParts& parts, Chunk& chunk, const AsideFile& aside) {
  ASSIGN_OR_RETURN(const bool is_short, IsShortOfRoom(parts));
  if (is_short) return {ErrorCode::kNoSpace, "the disk is nearly full"};
  ASSIGN_OR_RETURN(const std::unique_ptr<File> copy, parts.files.CreateAside(aside));
  parts.aside_may_hold_files = true;
  return CopyBytesTo(chunk, *copy);
}

}  // namespace

Status DropChunkAside(StoreParts& parts, Chunk& chunk) {
  ASSIGN_OR_RETURN(const std::optional<ChunkRow> row, chunk.Row());
  if (!row) return OkStatus();
  const Result<bool> moved = parts.files.MoveAside(AsideFileOfNow(parts, chunk.id()));
  if (!moved.has_value() && moved.error().code() != ErrorCode::kNoSpace) return moved.error();
  if (!moved.value_or(false)) return DropChunk(parts, chunk);
  parts.aside_may_hold_files = true;
  RETURN_IF_ERROR(RemoveRows(parts, chunk, *row, /*sync=*/false));
  parts.files.NoteMovedAway(chunk.id());
  // A power cut may bring the seal back, so no new file may take the name before that is ruled out.
  if (row->sealed) parts.files.Doom(chunk.id());
  return OkStatus();
}

Status CopyChunkAside(StoreParts& parts, Chunk& chunk) {
  ASSIGN_OR_RETURN(const std::optional<ChunkRow> row, chunk.Row());
  if (!row) return OkStatus();
  const AsideFile aside = AsideFileOfNow(parts, chunk.id());
  Status copied = WriteAsideCopy(parts, chunk, aside);
  if (copied.code() == ErrorCode::kExists) return OkStatus();  // It was copied within this second.
  if (copied.code() == ErrorCode::kNoSpace) {
    LOG_WARN("no room to keep a chunk before it is overwritten chunk={}", chunk.id());
    return OkStatus();
  }
  if (copied.ok()) {
    LOG_WARN("chunk kept before it is overwritten by another copy chunk={} pg={} file={}",
             chunk.id(), row->group, AsideFileName(aside));
  }
  return copied;
}

Result<size_t> FreeAsideIfShort(StoreParts& parts) {
  size_t deleted = 0;
  if (!parts.aside_may_hold_files) return deleted;
  ASSIGN_OR_RETURN(bool is_short, IsShortOfRoom(parts));
  if (!is_short) return deleted;
  parts.aside_may_hold_files = false;
  ASSIGN_OR_RETURN(std::vector<AsideFile> files, parts.files.ListAside());
  std::stable_sort(files.begin(), files.end(),
                   [](const AsideFile& a, const AsideFile& b) { return a.seconds < b.seconds; });
  for (; is_short && deleted < files.size(); ++deleted) {
    const Status removed = parts.files.RemoveAside(files[deleted]);
    if (removed.code() != ErrorCode::kNotFound) RETURN_IF_ERROR(removed);
    ASSIGN_OR_RETURN(is_short, IsShortOfRoom(parts));
  }
  if (deleted < files.size()) parts.aside_may_hold_files = true;
  if (deleted > 0) LOG_WARN("chunks that were set aside deleted to make room count={}", deleted);
  return deleted;
}

}  // namespace cairn
