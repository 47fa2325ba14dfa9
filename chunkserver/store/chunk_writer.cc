#include "chunkserver/store/chunk_writer.h"

#include <array>

#include "chunkserver/store/chunk_change.h"
#include "chunkserver/store/chunk_cut.h"
#include "chunkserver/store/chunk_journal.h"
#include "chunkserver/store/sparse_chunks.h"
#include "chunkserver/store/write_plan.h"
#include "common/crc32c.h"

namespace cairn {
namespace {

// That the pieces of `data` match `crcs`.
Status CheckPieces(ChunkId id, uint64_t offset, std::span<const std::byte> data,
                   std::span<const uint32_t> crcs) {
  if (crcs.size() != CountPieces(offset, data.size())) {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "wrong number of checksums: {} for {} bytes at offset {} of chunk {}",
                         crcs.size(), data.size(), offset, id);
  }
  return VisitPieces(
      offset, data, [&](size_t index, uint64_t at, std::span<const std::byte> bytes) {
        if (Crc32c(bytes) == crcs[index]) return OkStatus();
        return Status::Error(ErrorCode::kCorruption,
                             "checksum mismatch in the data at offset {} for chunk {}", at, id);
      });
}

// What a write needs room for: blocks that are present already have theirs.
Result<size_t> NewBytes(Chunk& chunk, uint64_t offset, size_t size_bytes) {
  BlockEdits rows(chunk);
  size_t blocks = 0;
  for (uint64_t block = offset / kBlockSize; block * kBlockSize < offset + size_bytes; ++block) {
    ASSIGN_OR_RETURN(std::optional<uint32_t> crc, rows.OldCrc(static_cast<uint32_t>(block)));
    blocks += crc ? 0 : 1;
  }
  return blocks * kBlockSize;
}

Result<bool> IsAnyPresent(Chunk& chunk, const std::vector<uint32_t>& blocks) {
  BlockEdits rows(chunk);
  for (uint32_t block : blocks) {
    ASSIGN_OR_RETURN(std::optional<uint32_t> crc, rows.OldCrc(block));
    if (crc) return true;
  }
  return false;
}

// Returns the blocks that begin to hide those of a lower layer.
Result<std::vector<uint32_t>> NewlyHiding(Chunk& chunk, const ChunkWrite& write) {
  std::vector<uint32_t> blocks;
  if (write.below.empty()) return blocks;
  BlockEdits rows(chunk);
  const uint64_t end = write.offset + write.data.size();
  for (uint32_t block = write.offset / kBlockSize; uint64_t{block} * kBlockSize < end; ++block) {
    ASSIGN_OR_RETURN(const std::optional<uint32_t> crc, rows.OldCrc(block));
    if (!crc && write.IsShownBelow(block)) blocks.push_back(block);
  }
  return blocks;
}

ChunkRow RowOfInstall(const BlockInstall& install) {
  ChunkRow row;
  row.group = install.group;
  row.chunk_size = install.chunk_size;
  row.version = install.info.version;
  row.stamp = install.info.generation;
  row.last_session = install.info.last_session;
  row.last_sequence = install.info.last_sequence;
  row.append = install.info.append;
  return row;
}

// Returns the blocks of the install that are to take no space, in ascending order.
std::vector<uint32_t> HolesOf(const BlockInstall& install) {
  std::vector<uint32_t> holes;
  for (uint32_t i = 0; install.info.is_sparse && i < install.crcs.size(); ++i) {
    if (IsAllZeros(install.data.subspan(size_t{i} * kBlockSize, kBlockSize))) {
      holes.push_back(install.first_block + i);
    }
  }
  return holes;
}

Status PlanInstall(const BlockInstall& install, const std::vector<uint32_t>& holes,
                   WritePlan& plan) {
  size_t next = 0;
  const auto add_data_up_to = [&](size_t end) {
    return plan.Build((install.first_block + next) * kBlockSize,
                      install.data.subspan(next * kBlockSize, (end - next) * kBlockSize),
                      install.crcs.subspan(next, end - next));
  };
  for (const uint32_t hole : holes) {
    RETURN_IF_ERROR(add_data_up_to(hole - install.first_block));
    next = hole - install.first_block;
    RETURN_IF_ERROR(plan.edits().Set(hole, install.crcs[next++]));
  }
  return add_data_up_to(install.crcs.size());
}

}  // namespace

Status CheckWrite(const ChunkWrite& write) {
  RETURN_IF_ERROR(CheckChunkId(write.id));
  RETURN_IF_ERROR(CheckFileState(write.file));
  if (write.data.empty() || uint64_t{write.offset} + write.data.size() > write.file.chunk_size) {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "invalid write of {} bytes at offset {} of chunk {}", write.data.size(),
                         write.offset, write.id);
  }
  return CheckPieces(write.id, write.offset, write.data, write.crcs);
}

Status MeetFile(StoreParts& parts, Chunk& chunk, const ChunkWrite& write) {
  ASSIGN_OR_RETURN(std::optional<ChunkRow> row, chunk.Row());
  if (!row) return OkStatus();
  if (row->group != write.group) {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "chunk {} belongs to placement group {}, not {}", write.id, row->group,
                         write.group);
  }
  RETURN_IF_ERROR(CheckFits(write.id, *row, write.file));
  return ApplyMissedCuts(parts, chunk, write.file);
}

// The index is asked what is present only when there is not room for all of it.
Status AdmitBlocks(StoreParts& parts, Chunk& chunk, uint64_t offset, size_t size_bytes,
                   bool ordered) {
  Status admitted = parts.room.Admit(size_bytes, ordered);
  if (admitted.code() == ErrorCode::kNoSpace && !parts.room.copies_on_write()) {
    ASSIGN_OR_RETURN(const size_t new_bytes, NewBytes(chunk, offset, size_bytes));
    admitted = parts.room.Admit(new_bytes, ordered);
  }
  RETURN_IF_ERROR(admitted);
  ASSIGN_OR_RETURN(const std::optional<ChunkRow> row, chunk.Row());
  return row ? OkStatus() : parts.room.AdmitFile(ordered);
}

ChunkRow RowAfter(const ChunkWrite& write) {
  ChunkRow row;
  row.group = write.group;
  row.chunk_size = write.file.chunk_size;
  row.version = write.version;
  row.stamp = write.file.generation;
  row.last_session = write.session;
  row.last_sequence = write.sequence;
  row.append = write.append;
  return row;
}

Status WriteChunk(StoreParts& parts, Chunk& chunk, const ChunkWrite& write) {
  RETURN_IF_ERROR(MeetFile(parts, chunk, write));
  RETURN_IF_ERROR(AdmitBlocks(parts, chunk, write.offset, write.data.size(), write.ordered));
  // Before the plan: it may find the file of an earlier chunk of this id and clear it away.
  RETURN_IF_ERROR(BeginChange(parts, chunk));
  WritePlan plan(parts, chunk);
  RETURN_IF_ERROR(plan.Build(write.offset, write.data, write.crcs));
  ASSIGN_OR_RETURN(const std::vector<uint32_t> hiding, NewlyHiding(chunk, write));
  RETURN_IF_ERROR(WriteExtents(parts, chunk, plan.extents()));
  RETURN_IF_ERROR(SecureNewBlocks(parts, chunk, hiding));

  RETURN_IF_ERROR(CommitChange(parts, chunk, RowAfter(write), plan.edits(), /*only_writes=*/true));
  parts.adopted_blocks += plan.adopted();
  ASSIGN_OR_RETURN(const std::shared_ptr<File> file, chunk.OpenFile(/*create=*/false));
  const bool is_primary = !write.ordered;
  parts.write_behind.NoteWritten(file, write.offset, write.data.size(), is_primary);
  return OkStatus();
}

Status CheckInstall(const BlockInstall& install) {
  RETURN_IF_ERROR(CheckChunkId(install.info.id));
  RETURN_IF_ERROR(CheckChunkSize(install.chunk_size));
  const uint64_t offset = uint64_t{install.first_block} * kBlockSize;
  if (install.data.size() % kBlockSize != 0 || offset + install.data.size() > install.chunk_size) {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "cannot install {} bytes at block {} of chunk {}: invalid range",
                         install.data.size(), install.first_block, install.info.id);
  }
  const uint32_t blocks = install.chunk_size / kBlockSize;
  for (uint32_t block : install.absent_blocks) {
    if (block >= blocks) {
      return Status::Error(ErrorCode::kInvalidArgument, "absent block {} is outside chunk {}",
                           block, install.info.id);
    }
  }
  return CheckPieces(install.info.id, offset, install.data, install.crcs);
}

Status InstallChunkBlocks(StoreParts& parts, Chunk& chunk, const BlockInstall& install) {
  ASSIGN_OR_RETURN(std::optional<ChunkRow> row, chunk.Row());
  if (row && row->chunk_size != install.chunk_size) {
    return Status::Error(ErrorCode::kInvalidArgument, "chunk {} has size {}, not {}", chunk.id(),
                         row->chunk_size, install.chunk_size);
  }
  const uint64_t offset = uint64_t{install.first_block} * kBlockSize;
  const std::vector<uint32_t> holes = HolesOf(install);
  if (holes.empty()) {
    RETURN_IF_ERROR(AdmitBlocks(parts, chunk, offset, install.data.size(), install.ordered));
  } else {
    const size_t data_bytes = install.data.size() - holes.size() * kBlockSize;
    RETURN_IF_ERROR(parts.room.Admit(data_bytes, install.ordered));
    if (!row) RETURN_IF_ERROR(parts.room.AdmitFile(install.ordered));
  }
  RETURN_IF_ERROR(BeginChange(parts, chunk));
  ASSIGN_OR_RETURN(const bool had_bytes, IsAnyPresent(chunk, install.absent_blocks));
  WritePlan plan(parts, chunk);
  RETURN_IF_ERROR(PlanInstall(install, holes, plan));
  // This reads the index, which may fail, and so comes before the first byte changes.
  for (uint32_t block : install.absent_blocks) RETURN_IF_ERROR(plan.edits().Clear(block));
  RETURN_IF_ERROR(WriteExtents(parts, chunk, plan.extents()));
  if (!holes.empty()) RETURN_IF_ERROR(PunchPresentBlocks(parts, chunk, holes));
  // What is copied is synced soon (rule C4): all of it at once would hold up clients' fsyncs.
  RETURN_IF_ERROR(chunk.StartWriteOut(offset, install.data.size()));
  RETURN_IF_ERROR(CommitChange(parts, chunk, RowOfInstall(install), plan.edits()));
  parts.adopted_blocks += install.adopted_blocks;
  RETURN_IF_ERROR(EraseBlocks(parts, chunk, install.absent_blocks));
  // Once more: a sync between row and erasure does not count.
  parts.unsealed.NoteChange(chunk.id(), install.group, parts.clock.Now());
  return had_bytes ? parts.health.Fatal(SyncBytes(parts, chunk)) : OkStatus();
}

Status AdoptSuspects(StoreParts& parts, Chunk& chunk) {
  ASSIGN_OR_RETURN(std::optional<ChunkRow> row, chunk.Row());
  const std::set<uint32_t> suspects = parts.doubts.Suspects(chunk.id());
  if (!row || suspects.empty()) return OkStatus();
  RETURN_IF_ERROR(BeginChange(parts, chunk));
  row->sealed = false;
  ForgetLastRequest(*row);
  BlockEdits edits(chunk);
  std::array<std::byte, kBlockSize> bytes;
  for (uint32_t block : suspects) {
    RETURN_IF_ERROR(chunk.ReadBytes(uint64_t{block} * kBlockSize, bytes));
    RETURN_IF_ERROR(edits.Set(block, Crc32c(bytes)));
  }
  RETURN_IF_ERROR(CommitChange(parts, chunk, *row, edits));
  parts.adopted_blocks += suspects.size();
  LogAdoption(chunk.id(), suspects);
  return OkStatus();
}

}  // namespace cairn
