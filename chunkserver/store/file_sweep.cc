#include "chunkserver/store/file_sweep.h"

#include <vector>

#include "chunkserver/store/set_aside.h"
#include "common/logging.h"

namespace cairn {
namespace {

// One call begins no further folder after so many files.
constexpr size_t kFilesPerSweep = 10'000;

Result<std::vector<ChunkId>> SelectWithoutRow(StoreParts& parts, const std::vector<ChunkId>& ids) {
  std::vector<ChunkId> without_row;
  for (const ChunkId id : ids) {
    ASSIGN_OR_RETURN(const std::optional<ChunkRow> row, parts.index->Chunk(id));
    if (!row) without_row.push_back(id);
  }
  return without_row;
}

Status SweepAtStart(StoreParts& parts, Salvage& salvage) {
  size_t count = 0;
  for (uint32_t folder = 0; folder < kChunkFolders; ++folder) {
    ASSIGN_OR_RETURN(const std::vector<ChunkId> ids, parts.files.List(folder));
    ASSIGN_OR_RETURN(const std::vector<ChunkId> without_row, SelectWithoutRow(parts, ids));
    for (const ChunkId id : without_row) {
      RETURN_IF_ERROR(salvage.is_under_way() ? salvage.Move(id, parts.files.Path(id))
                                             : SetFileAside(parts, id));
    }
    count += without_row.size();
  }
  if (count > 0) LOG_INFO("quarantined files without an index row count={}", count);
  return OkStatus();
}

// A doomed file has to stay until the removal of its rows is on disk. Returns whether one has gone.
// REQUIRES: the chunk's lock is held exclusively.
Result<bool> SweepFile(StoreParts& parts, Chunk& chunk) {
  ASSIGN_OR_RETURN(const std::optional<ChunkRow> row, chunk.Row());
  if (row || parts.files.IsDoomed(chunk.id())) return false;
  ASSIGN_OR_RETURN(const bool is_there, parts.files.Exists(chunk.id()));
  if (!is_there) return false;
  chunk.Reset();
  RETURN_IF_ERROR(SetFileAside(parts, chunk.id()));
  parts.files.NoteMovedAway(chunk.id());
  parts.aside_may_hold_files = true;
  LOG_INFO("quarantined a file without an index row chunk={}", chunk.id());
  return true;
}

// The end is synced, because it comes after the seals of its round, which leave all rows on disk.
Status StoreSweepDue(StoreParts& parts, bool is_due) {
  IndexBatch batch;
  batch.SetSweepDue(is_due);
  return parts.health.Fatal(parts.index->Write(batch, /*sync=*/!is_due));
}

}  // namespace

// The sweep row needs no sync. If a power cut takes it, the next start is an unclean one too.
Status BeginSweep(StoreParts& parts, bool in_order, Salvage& salvage) {
  if (salvage.is_under_way() || !parts.index->has_sums()) {
    return in_order ? OkStatus() : SweepAtStart(parts, salvage);
  }
  ASSIGN_OR_RETURN(const bool was_due, parts.index->View().IsSweepDue());
  if (in_order && !was_due) return OkStatus();
  parts.unswept_folders = kChunkFolders;
  return was_due ? OkStatus() : StoreSweepDue(parts, true);
}

Status SweepSomeFolders(StoreParts& parts) {
  for (size_t seen = 0; parts.unswept_folders > 0 && seen < kFilesPerSweep;) {
    const uint32_t folder = parts.unswept_folders - 1;
    ASSIGN_OR_RETURN(const std::vector<ChunkId> ids, parts.files.List(folder));
    ASSIGN_OR_RETURN(const std::vector<ChunkId> without_row, SelectWithoutRow(parts, ids));
    for (const ChunkId id : without_row) {
      const std::shared_ptr<Chunk> chunk = parts.chunks.Get(id);
      absl::WriterMutexLock lock(&chunk->mu);
      RETURN_IF_ERROR(SweepFile(parts, *chunk));
    }
    // The folders need no sync: a store that is closed syncs the names that have gone.
    if (folder == 0) RETURN_IF_ERROR(StoreSweepDue(parts, false));
    parts.unswept_folders = folder;
    seen += ids.size();
  }
  return OkStatus();
}

Status SweepBeforeCreation(StoreParts& parts, Chunk& chunk) {
  if (ChunkFolderNumber(chunk.id()) >= parts.unswept_folders) return OkStatus();
  ASSIGN_OR_RETURN(const bool has_gone, SweepFile(parts, chunk));
  return has_gone ? parts.health.Fatal(parts.files.SyncRemoval(chunk.id())) : OkStatus();
}

}  // namespace cairn
