#include "chunkserver/store/chunk_journal.h"

#include <array>
#include <memory>
#include <optional>
#include <span>

#include "common/crc32c.h"
#include "common/logging.h"

namespace cairn {
namespace {

// The journal must not take the room that the index needs on a full disk.
bool HasRoomFor(StoreParts& parts, size_t rows) {
  return parts.room.Admit(rows * kBlockSize, /*ordered=*/false).ok();
}

// Adds a row for each present block. Returns false if the file's bytes do not match a CRC.
Result<bool> AddRows(Chunk& chunk, std::span<const uint32_t> blocks, BlockEdits& crcs,
                     IndexBatch& batch) {
  std::array<std::byte, kBlockSize> bytes{};
  for (const uint32_t block : blocks) {
    ASSIGN_OR_RETURN(const std::optional<uint32_t> crc, crcs.OldCrc(block));
    if (!crc) continue;
    RETURN_IF_ERROR(chunk.ReadBytes(uint64_t{block} * kBlockSize, bytes));
    if (Crc32c(bytes) != *crc) return false;
    batch.PutJournalRow(chunk.id(), block, bytes);
  }
  return true;
}

// A descriptor that was opened after a failed write-back does not report it, but syncfs does.
Status SyncFileAndEntry(StoreParts& parts, Chunk& chunk) {
  if (parts.files.WasClosedUnsynced(chunk.id())) return parts.health.Fatal(parts.files.SyncAll());
  RETURN_IF_ERROR(SyncBytes(parts, chunk));
  return parts.health.Fatal(parts.files.SyncEntry(chunk.id()));
}

Status ReplayRow(StoreParts& parts, ChunkId id, uint32_t block, std::span<const std::byte> bytes) {
  const std::shared_ptr<Chunk> chunk = parts.chunks.Get(id);
  absl::WriterMutexLock lock(&chunk->mu);
  ASSIGN_OR_RETURN(const std::optional<ChunkRow> row, chunk->Row());
  if (!row || row->sealed || block >= row->chunk_size / kBlockSize) {
    return Status::Error(
        ErrorCode::kIoError,
        "the journal contains block {} of chunk {}, which is not an unsealed block", block, id);
  }
  ASSIGN_OR_RETURN(const std::shared_ptr<File> file, OpenToChange(parts, *chunk));
  chunk->ForgetSize();
  return file->Write(uint64_t{block} * kBlockSize, bytes);
}

}  // namespace

Result<bool> JournalChunk(StoreParts& parts, Chunk& chunk) {
  const std::optional<UnsealedChunks::Dirty> dirty = parts.unsealed.Find(chunk.id());
  if (!dirty) return true;  // It was sealed or removed meanwhile.
  if (!dirty->journal_suffices) return false;
  const std::vector<uint32_t> blocks = parts.journal.Pending(chunk.id());
  if (blocks.empty()) return true;
  if (parts.journal.row_count() + blocks.size() > kMaxJournalRows) return false;
  if (!HasRoomFor(parts, blocks.size())) return false;
  IndexBatch batch;
  BlockEdits crcs(chunk);
  ASSIGN_OR_RETURN(const bool added, AddRows(chunk, blocks, crcs, batch));
  if (!added) return false;
  RETURN_IF_ERROR(parts.health.Fatal(parts.index->Write(batch, /*sync=*/false)));
  parts.journal.NoteRowsWritten(chunk.id());
  return true;
}

Result<std::vector<uint32_t>> UpdateJournalRows(StoreParts& parts, Chunk& chunk, BlockEdits& edits,
                                                IndexBatch& batch) {
  const std::vector<uint32_t> blocks = parts.journal.WithRows(chunk.id(), edits.changed());
  std::vector<uint32_t> kept;
  std::vector<uint32_t> removed;
  for (const uint32_t block : blocks) {
    ASSIGN_OR_RETURN(const std::optional<uint32_t> crc, edits.OldCrc(block));
    (crc ? kept : removed).push_back(block);
  }
  bool updated = HasRoomFor(parts, kept.size());
  if (updated) {
    ASSIGN_OR_RETURN(updated, AddRows(chunk, kept, edits, batch));
  }
  if (!updated) {  // A row may hold the only durable copy of what an fsync has promised.
    RETURN_IF_ERROR(SyncFileAndEntry(parts, chunk));
    removed = blocks;
  }
  for (const uint32_t block : removed) batch.RemoveJournalRow(chunk.id(), block);
  return removed;
}

Status SecureNewBlocks(StoreParts& parts, Chunk& chunk, std::span<const uint32_t> blocks) {
  if (blocks.empty()) return OkStatus();
  if (parts.index->has_journal() && blocks.size() <= JournaledBlocks::kMaxPendingPerChunk &&
      parts.journal.row_count() + blocks.size() <= kMaxJournalRows) {
    parts.journal.ExpectRows(chunk.id(), blocks);
    return OkStatus();
  }
  RETURN_IF_ERROR(SyncFileAndEntry(parts, chunk));
  return TrimJournal(parts, chunk, UINT64_MAX);  // That makes room for the next writes.
}

Status TrimJournal(StoreParts& parts, Chunk& chunk, uint64_t change) {
  const std::vector<uint32_t> blocks = parts.journal.TakeUpTo(chunk.id(), change);
  if (blocks.empty()) return OkStatus();
  IndexBatch batch;
  for (const uint32_t block : blocks) batch.RemoveJournalRow(chunk.id(), block);
  return parts.health.Fatal(parts.index->Write(batch, /*sync=*/false));
}

Status ReplayJournal(StoreParts& parts) {
  IndexBatch removals;
  size_t count = 0;
  RETURN_IF_ERROR(parts.index->View().VisitJournal(
      [&](ChunkId id, uint32_t block, std::span<const std::byte> bytes) {
        ++count;
        removals.RemoveJournalRow(id, block);
        return ReplayRow(parts, id, block, bytes);
      }));
  if (count == 0) return OkStatus();
  RETURN_IF_ERROR(parts.health.Fatal(parts.files.SyncAll()));
  LOG_INFO("journal replayed blocks={}", count);
  return parts.health.Fatal(parts.index->Write(removals, /*sync=*/false));
}

}  // namespace cairn
