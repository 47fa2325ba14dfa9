#include "chunkserver/store/chunk_link.h"

#include <algorithm>
#include <vector>

#include "chunkserver/store/chunk_change.h"
#include "chunkserver/store/chunk_reader.h"
#include "chunkserver/store/sparse_chunks.h"

namespace cairn {
namespace {

Status CannotLink(ChunkId id, std::string_view cause) {
  return Status::Error(ErrorCode::kNotSupported, "chunk {} cannot be linked: {}", id, cause);
}

Status CopyCrcs(Chunk& source, uint32_t chunk_size, BlockEdits& target) {
  BlockEdits rows(source);
  for (uint32_t block = 0; block < chunk_size / kBlockSize; ++block) {
    ASSIGN_OR_RETURN(const std::optional<uint32_t> crc, rows.OldCrc(block));
    if (crc) RETURN_IF_ERROR(target.Set(block, *crc));
  }
  return OkStatus();
}

Status CopyPresentBlocks(StoreParts& parts, Chunk& chunk, File& copy) {
  ASSIGN_OR_RETURN(const std::optional<ChunkBlocks> blocks, BlocksOf(parts, chunk));
  const bool is_sparse = blocks && IsSparse(parts, *blocks);
  ASSIGN_OR_RETURN(const uint64_t size, chunk.FileSize());
  BlockEdits rows(chunk);
  std::vector<std::byte> bytes(kBlockSize);
  for (uint64_t offset = 0; offset < size; offset += kBlockSize) {
    ASSIGN_OR_RETURN(const auto crc, rows.OldCrc(static_cast<uint32_t>(offset / kBlockSize)));
    if (!crc) continue;
    RETURN_IF_ERROR(chunk.ReadBytes(offset, bytes));
    if (!is_sparse || !IsAllZeros(bytes)) RETURN_IF_ERROR(copy.Write(offset, bytes));
  }
  return copy.Truncate(size);
}

// The copy is written in aside/, which is cleaned up after a crash.
Status ReplaceWithCopy(StoreParts& parts, Chunk& chunk) {
  const AsideFile temporary{chunk.id(), 1};  // Its date makes it the first to expire.
  (void)parts.files.RemoveAside(temporary).ok();
  ASSIGN_OR_RETURN(const std::unique_ptr<File> copy, parts.files.CreateAside(temporary));
  if (Status copied = CopyPresentBlocks(parts, chunk, *copy); !copied.ok()) {
    (void)parts.files.RemoveAside(temporary).ok();
    return copied;
  }
  RETURN_IF_ERROR(parts.health.Fatal(copy->Sync()));
  ASSIGN_OR_RETURN(const bool is_moved, parts.files.MoveBack(temporary));
  if (!is_moved) return Status::Error(ErrorCode::kBusy, "the copy of {} has expired", chunk.id());
  chunk.Reset();
  return parts.health.Fatal(parts.files.SyncMoveBack(chunk.id()));
}

}  // namespace

Status LinkChunk(StoreParts& parts, Chunk& source, Chunk& target, const ChunkInfo& wanted) {
  const auto is_wanted = [&](const std::optional<ChunkRow>& row) {
    return row && row->version == wanted.version && row->present_blocks == wanted.present_blocks;
  };
  ASSIGN_OR_RETURN(const std::optional<ChunkRow> existing, target.Row());
  if (existing)
    return is_wanted(existing) ? OkStatus() : CannotLink(target.id(), "it already exists");
  ASSIGN_OR_RETURN(std::optional<ChunkRow> row, source.Row());
  ASSIGN_OR_RETURN(const bool has_file, parts.files.Exists(source.id()));
  if (!row || !is_wanted(row) || !has_file || parts.doubts.HasSuspects(source.id())) {
    return CannotLink(target.id(), "its source differs on this disk");
  }
  // A crash would turn corrupt blocks of the unsealed target into suspects, which may be adopted.
  if (!parts.doubts.Recorded(source.id()).empty()) {
    return CannotLink(target.id(), "its source is corrupt");
  }
  RETURN_IF_ERROR(BeginChange(parts, target));
  BlockEdits edits(target);
  RETURN_IF_ERROR(CopyCrcs(source, row->chunk_size, edits));

  // The rows come last, so that they never describe a missing file.
  RETURN_IF_ERROR(SyncBytes(parts, source));
  RETURN_IF_ERROR(parts.files.Remove(target.id()));
  source.may_share_file = target.may_share_file = true;
  RETURN_IF_ERROR(parts.files.Link(source.id(), target.id()));
  target.Reset();
  RETURN_IF_ERROR(parts.health.Fatal(parts.files.SyncEntry(target.id())));
  row->sealed = false;
  row->digest = 0;
  row->stamp = wanted.generation;
  return CommitChange(parts, target, *row, edits);
}

Status UnshareFile(StoreParts& parts, Chunk& chunk) {
  if (!chunk.may_share_file) return OkStatus();
  ASSIGN_OR_RETURN(const bool is_shared, parts.files.HasOtherLinks(chunk.id()));
  if (is_shared) RETURN_IF_ERROR(ReplaceWithCopy(parts, chunk));
  chunk.may_share_file = false;
  return OkStatus();
}

}  // namespace cairn
