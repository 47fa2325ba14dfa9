#include "chunkserver/store/set_aside.h"

#include <algorithm>
#include <array>
#include <vector>

#include "chunkserver/store/chunk_change.h"
#include "chunkserver/store/overruled_chunks.h"
#include "common/crc32c.h"
#include "common/logging.h"

namespace cairn {
namespace {

// Whoever asks read that the file does not exist a moment ago. What was written since is younger
// than that: it is not sealed, unless the store was closed and opened in between.
Status CheckUntouched(const StoreParts& parts, ChunkId id, const ChunkRow& row) {
  const bool young = parts.clock.Now() - parts.opened < timing::kSealIdle;
  if (row.sealed && !young) return OkStatus();
  return Status::Error(ErrorCode::kBusy, "chunk {} may have been modified recently", id);
}

// A file that was set aside earlier in the same second is not replaced.
Result<AsideFile> FreeAsideName(StoreParts& parts, ChunkId id, bool by_recovery) {
  AsideFile aside{id, std::max<int64_t>(0, parts.clock.WallNow().seconds), by_recovery};
  for (;; ++aside.seconds) {
    ASSIGN_OR_RETURN(const bool is_taken, parts.files.Exists(aside));
    if (!is_taken) return aside;
  }
}

// A chunk of zeros may have been sealed without a file. One in aside/ is then of an earlier chunk.
// Other data can have the CRC of zeros too, so such a chunk takes a file that matches its CRCs.
Result<bool> NeedsFile(StoreParts& parts, const AsideFile& aside) {
  const uint32_t zero_crc = Crc32c(std::array<std::byte, kBlockSize>{});
  bool has_bytes = false;
  std::vector<uint32_t> present;
  const auto visit = [&](uint32_t row_number, const CrcRow& row) {
    for (uint32_t bit = 0; bit < kBlocksPerRow; ++bit) {
      if (!row.Has(bit)) continue;
      has_bytes = has_bytes || row.crcs[bit] != zero_crc;
      present.push_back((row_number * kBlocksPerRow) + bit);
    }
    return OkStatus();
  };
  RETURN_IF_ERROR(parts.index->View().VisitCrcs(aside.id, 0, visit));
  if (has_bytes) return true;
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, parts.files.OpenAside(aside));
  for (const uint32_t block : present) {
    std::array<std::byte, kBlockSize> bytes{};
    RETURN_IF_ERROR(file->Read(uint64_t{block} * kBlockSize, bytes));
    if (Crc32c(bytes) != zero_crc) return false;
    has_bytes = has_bytes || bytes != std::array<std::byte, kBlockSize>{};
  }
  return has_bytes;
}

}  // namespace

Result<bool> SetChunkAside(StoreParts& parts, Chunk& chunk, PgId group, bool only_idle) {
  ASSIGN_OR_RETURN(const std::optional<ChunkRow> row, chunk.Row());
  if (!row || row->group != group) return false;
  if (only_idle) RETURN_IF_ERROR(CheckUntouched(parts, chunk.id(), *row));
  // The file first: a start looks in aside/ for the file of a row that has none. What is sealed is
  // on disk already.
  ASSIGN_OR_RETURN(const AsideFile aside, FreeAsideName(parts, chunk.id(), /*by_recovery=*/false));
  RETURN_IF_ERROR(parts.health.Fatal(parts.index->Sync()));  // that it is sealed, too
  if (!row->sealed) RETURN_IF_ERROR(SyncBytes(parts, chunk));  // Its journal rows will go.
  ASSIGN_OR_RETURN(const bool moved, parts.files.MoveAside(aside));
  parts.aside_may_hold_files = true;
  if (moved) RETURN_IF_ERROR(parts.health.Fatal(parts.files.SyncMoveAside(chunk.id())));
  // The file has gone, so the store must not go on with its rows.
  RETURN_IF_ERROR(parts.health.Fatal(RemoveRows(parts, chunk, *row, /*sync=*/true)));
  LOG_WARN("quarantined an orphaned chunk chunk={} pg={} bytes={} file={}", chunk.id(), group,
           uint64_t{row->present_blocks} * kBlockSize, AsideFileName(aside));
  return true;
}

Status SetFileAside(StoreParts& parts, ChunkId id) {
  ASSIGN_OR_RETURN(const std::shared_ptr<File> file, parts.files.Open(id, /*create=*/false));
  if (!file) return OkStatus();
  ASSIGN_OR_RETURN(const uint64_t size_bytes, file->Size());
  if (size_bytes == 0) return parts.files.Remove(id);
  ASSIGN_OR_RETURN(const AsideFile aside, FreeAsideName(parts, id, /*by_recovery=*/true));
  const Status moved = internal::StatusOf(parts.files.MoveAside(aside));
  if (moved.code() != ErrorCode::kNoSpace) return moved;
  // It must not stay where a new chunk would find it, and a full disk must be able to start.
  LOG_WARN("no space to quarantine a file without an index row; deleting it chunk={}", id);
  return parts.files.Remove(id);
}

Status TakeBackHalfSetAside(StoreParts& parts) {
  ASSIGN_OR_RETURN(std::vector<AsideFile> files, parts.files.ListAside());
  std::reverse(files.begin(), files.end());  // of one chunk the youngest is the one on its way
  for (const AsideFile& file : files) {
    ASSIGN_OR_RETURN(const std::optional<ChunkRow> row, parts.index->Chunk(file.id));
    if (!row || !row->sealed || row->present_blocks == 0) continue;
    ASSIGN_OR_RETURN(const bool is_in_place, parts.files.Exists(file.id));
    if (is_in_place) continue;
    ASSIGN_OR_RETURN(const bool needs_file, NeedsFile(parts, file));
    if (!needs_file) continue;
    RETURN_IF_ERROR(internal::StatusOf(parts.files.MoveBack(file)));
    RETURN_IF_ERROR(parts.health.Fatal(parts.files.SyncMoveBack(file.id)));
    LOG_INFO("restored a chunk after an interrupted quarantine chunk={}", file.id);
  }
  return OkStatus();
}

Status RemoveOldAside(StoreParts& parts) {
  const Duration now = parts.clock.Now().since_boot;
  const Duration looked_at = parts.aside_looked_at.load();
  if (looked_at != Duration::zero() && now - looked_at < kAsideLookEvery) return OkStatus();
  parts.aside_looked_at = now;
  absl::MutexLock lock(&parts.aside_cleanup);
  parts.aside_may_hold_files = false;
  ASSIGN_OR_RETURN(const std::vector<AsideFile> files, parts.files.ListAside());
  if (!files.empty()) parts.aside_may_hold_files = true;
  const int64_t oldest_kept = parts.clock.WallNow().seconds - kAsideKept.count();
  for (const AsideFile& file : files) {
    if (file.seconds > oldest_kept) continue;
    const Status removed = parts.files.RemoveAside(file);
    if (removed.code() == ErrorCode::kNotFound) continue;  // by hand
    RETURN_IF_ERROR(removed);
    LOG_INFO("deleted a chunk after one day in quarantine chunk={}", file.id);
  }
  return files.empty() && parts.reclaimable_bytes == 0 ? OkStatus() : MeasureAside(parts);
}

}  // namespace cairn
