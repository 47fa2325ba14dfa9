#include "chunkserver/store/overruled_chunks.h"

#include <algorithm>
#include <vector>

#include "chunkserver/store/chunk_change.h"
#include "chunkserver/store/sparse_chunks.h"
#include "common/disk_room.h"
#include "common/logging.h"

namespace cairn {
namespace {

constexpr size_t kAsideCopyBytes = size_t{256} << 10;
constexpr size_t kAsideSampleFiles = 256;
constexpr uint64_t kHoleProbesPerFile = 16;

// This holds a little before the disk is 90 % full and gets no more groups, so that what recovery
// keeps never holds up a repair.
Result<bool> IsShortOfRoom(ChunkFiles& files) {
  ASSIGN_OR_RETURN(const DiskSpace space, files.Space());
  return space.available_bytes < (space.total_bytes / 10) + (2 * kLargestAdmissionReserve);
}

AsideFile AsideFileOfNow(const StoreParts& parts, ChunkId id) {
  return {id, std::max<int64_t>(0, parts.clock.WallNow().seconds), /*by_recovery=*/true};
}

// Pieces of zeros are left out, so that the copy of a sparse chunk is sparse.
Status CopyBytesTo(Chunk& chunk, File& copy) {
  ASSIGN_OR_RETURN(const uint64_t size_bytes, chunk.FileSize());
  std::vector<std::byte> piece;
  for (uint64_t offset = 0; offset < size_bytes; offset += kAsideCopyBytes) {
    piece.resize(std::min<uint64_t>(kAsideCopyBytes, size_bytes - offset));
    RETURN_IF_ERROR(chunk.ReadBytes(offset, piece));
    if (IsAllZeros(piece)) continue;
    RETURN_IF_ERROR(copy.Write(offset, piece));
  }
  return copy.Truncate(size_bytes);
}

Status WriteAsideCopy(StoreParts& parts, Chunk& chunk, const AsideFile& aside) {
  ASSIGN_OR_RETURN(const bool is_short, IsShortOfRoom(parts.files));
  if (is_short) return {ErrorCode::kNoSpace, "the disk is nearly full"};
  ASSIGN_OR_RETURN(const std::unique_ptr<File> copy, parts.files.CreateAside(aside));
  parts.aside_may_hold_files = true;
  return CopyBytesTo(chunk, *copy);
}

Result<std::vector<AsideFile>> ListAsideOfRecovery(ChunkFiles& files) {
  ASSIGN_OR_RETURN(std::vector<AsideFile> kept, files.ListAside());
  std::erase_if(kept, [](const AsideFile& file) { return !file.by_recovery; });
  return kept;
}

uint64_t EstimateAllocatedBytes(File& file) {
  const uint64_t piece = file.Size().value_or(0) / kHoleProbesPerFile;
  uint64_t bytes = 0;
  for (uint64_t i = 0; i < kHoleProbesPerFile; ++i) {
    if (!file.IsHole(i * piece + piece / 2, 1)) bytes += piece;
  }
  return bytes;
}

}  // namespace

Status DropChunkAside(StoreParts& parts, Chunk& chunk) {
  ASSIGN_OR_RETURN(const std::optional<ChunkRow> row, chunk.Row());
  if (!row) return OkStatus();
  const Result<bool> moved = parts.files.MoveAside(AsideFileOfNow(parts, chunk.id()));
  if (!moved.has_value() && moved.error().code() != ErrorCode::kNoSpace) return moved.error();
  if (!moved.value_or(false)) return DropChunk(parts, chunk);
  parts.aside_may_hold_files = true;
  parts.reclaimable_bytes += uint64_t{row->present_blocks} * kBlockSize;
  // The file has gone, so the store must not go on with its rows.
  RETURN_IF_ERROR(parts.health.Fatal(RemoveRows(parts, chunk, *row, /*sync=*/false)));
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
    LOG_WARN("no space to back up a chunk before overwriting it chunk={}", chunk.id());
    return OkStatus();
  }
  if (copied.ok()) {
    parts.reclaimable_bytes += uint64_t{row->present_blocks} * kBlockSize;
    LOG_WARN("backed up a chunk before overwriting it from another replica chunk={} pg={} file={}",
             chunk.id(), row->group, AsideFileName(aside));
  }
  return copied;
}

Result<size_t> FreeAsideIfShort(StoreParts& parts) {
  absl::MutexLock lock(&parts.aside_cleanup);
  if (!parts.aside_may_hold_files) return size_t{0};
  ASSIGN_OR_RETURN(const bool is_short, IsShortOfRoom(parts.files));
  if (!is_short) return size_t{0};
  parts.aside_may_hold_files = false;
  ASSIGN_OR_RETURN(const size_t deleted, FreeAsideIfShort(parts.files));
  ASSIGN_OR_RETURN(const bool is_still_short, IsShortOfRoom(parts.files));
  if (deleted > 0 || !is_still_short) parts.aside_may_hold_files = true;
  if (deleted > 0) RETURN_IF_ERROR(MeasureAside(parts));
  return deleted;
}

Result<size_t> FreeAsideIfShort(ChunkFiles& files) {
  ASSIGN_OR_RETURN(std::vector<AsideFile> kept, ListAsideOfRecovery(files));
  std::stable_sort(kept.begin(), kept.end(),
                   [](const AsideFile& a, const AsideFile& b) { return a.seconds < b.seconds; });
  size_t deleted = 0;
  for (; deleted < kept.size(); ++deleted) {
    ASSIGN_OR_RETURN(const bool is_short, IsShortOfRoom(files));
    if (!is_short) break;
    const Status removed = files.RemoveAside(kept[deleted]);
    if (removed.code() != ErrorCode::kNotFound) RETURN_IF_ERROR(removed);
  }
  if (deleted > 0) LOG_WARN("deleted quarantined chunks to free space count={}", deleted);
  return deleted;
}

Status MeasureAside(StoreParts& parts) {
  const uint64_t before = parts.reclaimable_bytes;
  ASSIGN_OR_RETURN(const std::vector<AsideFile> kept, ListAsideOfRecovery(parts.files));
  const size_t stride = 1 + kept.size() / kAsideSampleFiles;
  uint64_t measured = 0;
  for (size_t i = 0; i < kept.size(); i += stride) {
    const auto file = parts.files.OpenAside(kept[i]);  // It may have been deleted since.
    if (file) measured += EstimateAllocatedBytes(**file) * stride;
  }
  parts.reclaimable_bytes += measured - before;  // Keeps what was added meanwhile.
  return OkStatus();
}

}  // namespace cairn
