#include "chunkserver/store/chunk_change.h"

#include <algorithm>
#include <array>

#include "chunkserver/store/chunk_journal.h"
#include "chunkserver/store/chunk_link.h"
#include "chunkserver/store/content_mark.h"
#include "chunkserver/store/file_sweep.h"
#include "common/crc32c.h"
#include "common/logging.h"

namespace cairn {
namespace {

std::vector<uint32_t> BlocksUnder(const Extent& extent) {
  const uint64_t end = extent.offset + extent.data.size();
  std::vector<uint32_t> blocks;
  for (uint64_t at = extent.offset / kBlockSize * kBlockSize; at < end; at += kBlockSize) {
    blocks.push_back(static_cast<uint32_t>(at / kBlockSize));
  }
  return blocks;
}

// Returns whether the block has the same CRC with and without `extent`. Overwrites `bytes`.
bool KeepsCrc(const Extent& extent, uint32_t block, uint32_t crc, std::span<std::byte> bytes) {
  const uint64_t start = uint64_t{block} * kBlockSize;
  const uint64_t from = std::max(start, extent.offset);
  const uint64_t end = std::min(start + kBlockSize, extent.offset + extent.data.size());
  std::ranges::copy(extent.data.subspan(from - extent.offset, end - from),
                    bytes.subspan(from - start).begin());
  return Crc32c(bytes) == crc;
}

// After the disk had no room: which of the blocks under `extent` lost their old bytes?
Status SuspectHalfWritten(StoreParts& parts, Chunk& chunk, PgId group, const Extent& extent) {
  std::array<std::byte, kBlockSize> bytes;
  BlockEdits rows(chunk);
  for (uint32_t block : BlocksUnder(extent)) {
    ASSIGN_OR_RETURN(std::optional<uint32_t> crc, rows.OldCrc(block));
    RETURN_IF_ERROR(chunk.ReadBytes(uint64_t{block} * kBlockSize, bytes));
    if (!crc || (Crc32c(bytes) == *crc && !KeepsCrc(extent, block, *crc, bytes))) continue;
    LOG_WARN("disk full in the middle of a block chunk={} block={}", chunk.id(), block);
    parts.doubts.AddSuspect(chunk.id(), group, block);
  }
  return OkStatus();
}

Status AfterNoSpace(StoreParts& parts, Chunk& chunk, const std::vector<Extent>& extents) {
  chunk.ForgetSize();
  ASSIGN_OR_RETURN(std::optional<ChunkRow> row, chunk.Row());
  if (!row) {
    chunk.Reset();
    // A file that stays is doomed.
    Status removed = parts.files.Remove(chunk.id());
    return removed.code() == ErrorCode::kNoSpace ? OkStatus() : removed;
  }
  for (const Extent& extent : extents) {
    RETURN_IF_ERROR(extent.in_place ? SuspectHalfWritten(parts, chunk, row->group, extent)
                                    : EraseBlocks(parts, chunk, BlocksUnder(extent)));
  }
  parts.unsealed.NoteChange(chunk.id(), row->group, parts.clock.Now());
  return SyncBytes(parts, chunk);
}

// For disks that cannot punch: what is there is overwritten, which as a rule needs no room.
Status ZeroBlock(Chunk& chunk, File& file, uint64_t offset) {
  static constexpr std::array<std::byte, kBlockSize> kZeros{};
  std::array<std::byte, kBlockSize> bytes;
  RETURN_IF_ERROR(chunk.ReadBytes(offset, bytes));
  if (bytes == kZeros) return OkStatus();
  Status written = file.Write(offset, kZeros);
  if (written.code() != ErrorCode::kNoSpace) return written;
  LOG_WARN("no space to erase a block chunk={} offset={}", chunk.id(), offset);
  return OkStatus();
}

Status EraseRun(Chunk& chunk, File& file, uint64_t offset, uint64_t end) {
  Status punched = file.PunchHole(offset, end - offset);
  const bool cannot =
      punched.code() == ErrorCode::kNotSupported || punched.code() == ErrorCode::kNoSpace;
  if (!cannot) return punched;
  for (; offset < end; offset += kBlockSize) RETURN_IF_ERROR(ZeroBlock(chunk, file, offset));
  return OkStatus();
}

Status EraseInFile(Chunk& chunk, std::vector<uint32_t> blocks) {
  ASSIGN_OR_RETURN(std::shared_ptr<File> file, chunk.OpenFile(/*create=*/false));
  if (!file) return OkStatus();
  ASSIGN_OR_RETURN(const uint64_t size, chunk.FileSize());
  std::erase_if(blocks, [&](uint32_t block) { return uint64_t{block} * kBlockSize >= size; });
  std::sort(blocks.begin(), blocks.end());
  blocks.erase(std::unique(blocks.begin(), blocks.end()), blocks.end());
  for (size_t i = 0; i < blocks.size();) {
    size_t run = 1;
    while (i + run < blocks.size() && blocks[i + run] == blocks[i] + run) ++run;
    const uint64_t offset = uint64_t{blocks[i]} * kBlockSize;
    const uint64_t end = offset + run * kBlockSize;
    RETURN_IF_ERROR(EraseRun(chunk, *file, offset, end));
    i += run;
  }
  return OkStatus();
}

// After a failure, `begun` has the extents that may have changed the file.
Status WriteInOrder(Chunk& chunk, File& file, const std::vector<Extent>& extents,
                    std::vector<Extent>& begun) {
  // What needs room goes first: if there is none, nothing a reader can see has changed yet.
  for (bool in_place : {false, true}) {
    for (const Extent& extent : extents) {
      if (extent.in_place != in_place) continue;
      begun.push_back(extent);
      RETURN_IF_ERROR(file.Write(extent.offset, extent.data));
      chunk.NoteWritten(extent.offset + extent.data.size());
    }
  }
  return OkStatus();
}

void NoteUnsynced(StoreParts& parts, ChunkId id, PgId group, std::span<const uint32_t> blocks,
                  bool only_writes) {
  const BootTime now = parts.clock.Now();
  if (only_writes && parts.index->has_journal() && parts.journal.CanAddPending(id, blocks.size())) {
    parts.journal.NoteWrite(id, blocks, parts.unsealed.NoteWrite(id, group, now));
  } else {
    parts.journal.NoteOtherChange(id, blocks, parts.unsealed.NoteChange(id, group, now));
  }
}

}  // namespace

Result<CrcRow*> BlockEdits::Load(uint32_t block) {
  const uint32_t row_number = block / kBlocksPerRow;
  auto it = rows_.find(row_number);
  if (it == rows_.end()) {
    ASSIGN_OR_RETURN(CrcRow row, chunk_.Crcs(row_number));
    it = rows_.emplace(row_number, row).first;
  }
  return &it->second;
}

Result<std::optional<uint32_t>> BlockEdits::OldCrc(uint32_t block) {
  ASSIGN_OR_RETURN(CrcRow * row, Load(block));
  const uint32_t bit = block % kBlocksPerRow;
  return row->Has(bit) ? std::optional<uint32_t>(row->crcs[bit]) : std::nullopt;
}

Status BlockEdits::Set(uint32_t block, uint32_t crc) {
  ASSIGN_OR_RETURN(CrcRow * row, Load(block));
  added_blocks_ += row->Has(block % kBlocksPerRow) ? 0 : 1;
  row->Set(block % kBlocksPerRow, crc);
  changed_.push_back(block);
  return OkStatus();
}

Status BlockEdits::Clear(uint32_t block) {
  ASSIGN_OR_RETURN(CrcRow * row, Load(block));
  added_blocks_ -= row->Has(block % kBlocksPerRow) ? 1 : 0;
  row->Clear(block % kBlocksPerRow);
  changed_.push_back(block);
  return OkStatus();
}

Status BlockEdits::SetDamaged(uint32_t block, uint32_t crc) {
  damaged_ = block;
  return Set(block, crc);
}

void BlockEdits::AddTo(IndexBatch& batch) const {
  for (const auto& [row_number, row] : rows_) batch.PutCrcs(chunk_.id(), row_number, row);
}

void BlockEdits::Publish() {
  for (const auto& [row_number, row] : rows_) chunk_.SetCrcs(row_number, row);
}

Status ReadForMerge(StoreParts& parts, Chunk& chunk, uint32_t block, uint32_t crc,
                    std::span<std::byte> out, uint32_t& adopted) {
  RETURN_IF_ERROR(chunk.ReadBytes(uint64_t{block} * kBlockSize, out));
  if (Crc32c(out) == crc) return OkStatus();
  if (parts.doubts.IsSuspect(chunk.id(), block)) {
    LogAdoption(chunk.id(), {block});
    ++adopted;
    return OkStatus();
  }
  ReportDamage(parts, chunk.id(), block);
  return Status::Error(ErrorCode::kCorruption, "chunk {} block {} is corrupt", chunk.id(), block);
}

void LogAdoption(ChunkId id, const std::set<uint32_t>& blocks) {
  LOG_WARN(
      "suspect blocks accepted without verification chunk={} blocks={} from_byte={} to_byte={}", id,
      blocks.size(), *blocks.begin() * kBlockSize, (*blocks.rbegin() + 1) * kBlockSize);
}

void ForgetLastRequest(ChunkRow& row) {
  if (HasContentMark(row)) return;
  row.last_session = SessionId();
  row.last_sequence = 0;
}

Status BeginChange(StoreParts& parts, Chunk& chunk) {
  ASSIGN_OR_RETURN(std::optional<ChunkRow> row, chunk.Row());
  if (!row && parts.files.IsDoomed(chunk.id())) {
    RETURN_IF_ERROR(parts.health.Fatal(parts.index->Sync()));
    RETURN_IF_ERROR(parts.files.RemoveDoomed(chunk.id()));
    chunk.Reset();
  }
  if (!row) return SweepBeforeCreation(parts, chunk);
  RETURN_IF_ERROR(UnshareFile(parts, chunk));
  if (!row->sealed) return OkStatus();
  parts.recent.Note(row->group, chunk.id());
  const SumRow change = -SumsOfChunk(chunk.id(), *row);
  row->sealed = false;
  IndexBatch batch;
  batch.PutChunk(chunk.id(), *row);
  batch.MarkUnsealed(chunk.id());
  // Durable before the first byte changes: after a power cut a sealed block that does not match is
  // damage, and must not be a write that was under way.
  RETURN_IF_ERROR(parts.health.Fatal(parts.sums.Write(batch, row->group, change, /*sync=*/true)));
  chunk.SetRow(*row);
  // No byte has changed yet, so the journal may still serve the next sync.
  parts.unsealed.NoteWrite(chunk.id(), row->group, parts.clock.Now());
  return OkStatus();
}

Result<std::shared_ptr<File>> OpenToChange(StoreParts& parts, Chunk& chunk) {
  ASSIGN_OR_RETURN(std::shared_ptr<File> file, chunk.OpenFile(/*create=*/false));
  if (file) return file;
  RETURN_IF_ERROR(parts.health.Fatal(parts.files.SyncRemoval(chunk.id())));
  ASSIGN_OR_RETURN(file, chunk.OpenFile(/*create=*/true));
  chunk.may_share_file = false;
  parts.unsealed.NoteNewFile(chunk.id());
  return file;
}

Status WriteExtents(StoreParts& parts, Chunk& chunk, const std::vector<Extent>& extents) {
  if (extents.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const std::shared_ptr<File> file, OpenToChange(parts, chunk));
  std::vector<Extent> begun;
  Status status = WriteInOrder(chunk, *file, extents, begun);
  if (status.ok()) return status;
  if (status.code() != ErrorCode::kNoSpace) return parts.health.Fatal(std::move(status));
  RETURN_IF_ERROR(parts.health.Fatal(AfterNoSpace(parts, chunk, begun)));
  return status;
}

Status SyncBytes(StoreParts& parts, Chunk& chunk) {
  ASSIGN_OR_RETURN(std::shared_ptr<File> file, chunk.OpenFile(/*create=*/false));
  return file ? parts.health.Fatal(file->Sync()) : OkStatus();
}

Status EraseBlocks(StoreParts& parts, Chunk& chunk, std::vector<uint32_t> blocks) {
  if (blocks.empty()) return OkStatus();
  return parts.health.Fatal(EraseInFile(chunk, std::move(blocks)));
}

Status CommitChange(StoreParts& parts, Chunk& chunk, ChunkRow row, BlockEdits& edits,
                    bool only_writes) {
  ASSIGN_OR_RETURN(std::optional<ChunkRow> before, chunk.Row());
  CAIRN_CHECK(!row.sealed && !(before && before->sealed));  // The sealed sums stay as they are.
  row.present_blocks = before ? before->present_blocks : 0;
  row.present_blocks += static_cast<uint32_t>(edits.added_blocks());
  IndexBatch batch;
  batch.PutChunk(chunk.id(), row);
  edits.AddTo(batch);
  // The file has changed already, so a failure here leaves it different from its rows.
  const auto removed_rows = UpdateJournalRows(parts, chunk, edits, batch);
  if (!removed_rows.has_value()) return parts.health.Fatal(removed_rows.error());
  for (const uint32_t block : edits.changed()) {
    if (block == edits.damaged() || !parts.doubts.IsRecorded(chunk.id(), block)) continue;
    batch.RemoveDamageRow(chunk.id(), block);
  }
  const bool keeps_damage_row =
      edits.damaged() && parts.doubts.IsRecorded(chunk.id(), *edits.damaged());
  if (!before) batch.MarkUnsealed(chunk.id());
  if (!before) parts.recent.Note(row.group, chunk.id());
  if (before && before->group != row.group) batch.RemoveFromGroup(before->group, chunk.id());
  if (!before || before->group != row.group) batch.AddToGroup(row.group, chunk.id());
  RETURN_IF_ERROR(parts.health.Fatal(parts.index->Write(batch, /*sync=*/false)));
  chunk.SetRow(row);
  edits.Publish();
  parts.usage.Replace(chunk.id(), before, row);
  for (uint32_t block : edits.changed()) parts.doubts.Settle(chunk.id(), block);
  if (keeps_damage_row) parts.doubts.AddRecorded(chunk.id(), *edits.damaged());
  parts.journal.NoteRowsRemoved(chunk.id(), *removed_rows);
  NoteUnsynced(parts, chunk.id(), row.group, edits.changed(), only_writes);
  return OkStatus();
}

Status RemoveRows(StoreParts& parts, Chunk& chunk, const ChunkRow& row, bool sync) {
  parts.recent.Note(row.group, chunk.id());
  IndexBatch batch;
  batch.RemoveChunk(chunk.id());
  batch.RemoveFromGroup(row.group, chunk.id());
  batch.MarkSealed(chunk.id());
  RETURN_IF_ERROR(
      parts.index->View().VisitCrcs(chunk.id(), 0, [&](uint32_t row_number, const CrcRow&) {
        batch.RemoveCrcs(chunk.id(), row_number);
        return OkStatus();
      }));
  for (const uint32_t block : parts.journal.TakeUpTo(chunk.id(), UINT64_MAX)) {
    batch.RemoveJournalRow(chunk.id(), block);
  }
  for (const uint32_t block : parts.doubts.Recorded(chunk.id())) {
    batch.RemoveDamageRow(chunk.id(), block);
  }
  RETURN_IF_ERROR(parts.health.Fatal(
      row.sealed ? parts.sums.Write(batch, row.group, -SumsOfChunk(chunk.id(), row), sync)
                 : parts.index->Write(batch, sync)));
  chunk.Reset();
  parts.doubts.Forget(chunk.id());
  parts.unsealed.Forget(chunk.id());
  parts.usage.Remove(chunk.id(), row);
  return OkStatus();
}

Status DropChunk(StoreParts& parts, Chunk& chunk) {
  ASSIGN_OR_RETURN(std::optional<ChunkRow> row, chunk.Row());
  if (!row) return OkStatus();
  RETURN_IF_ERROR(RemoveRows(parts, chunk, *row, /*sync=*/false));
  if (!row->sealed) return parts.files.Remove(chunk.id());
  parts.files.Doom(chunk.id());
  return OkStatus();
}

}  // namespace cairn
