#include "chunkserver/store/chunk_fill.h"

#include <algorithm>
#include <array>
#include <memory>
#include <vector>

#include "chunkserver/store/chunk_change.h"
#include "chunkserver/store/chunk_writer.h"
#include "chunkserver/store/sparse_chunks.h"
#include "common/crc32c.h"

namespace cairn {
namespace {

constexpr uint32_t kZerosAtOnce = 16 * kBlockSize;
constexpr std::array<std::byte, kZerosAtOnce> kZeroBytes{};

// Blocks [first, end) by whether they are present.
struct SortedBlocks {
  std::vector<uint32_t> present;
  std::vector<uint32_t> absent;
};

Result<SortedBlocks> SortBlocks(BlockEdits& rows, uint32_t first, uint32_t end) {
  SortedBlocks blocks;
  for (uint32_t block = first; block < end; ++block) {
    ASSIGN_OR_RETURN(const std::optional<uint32_t> crc, rows.OldCrc(block));
    (crc ? blocks.present : blocks.absent).push_back(block);
  }
  return blocks;
}

// Zeros over blocks that have their room.
std::vector<Extent> ZerosOver(const std::vector<uint32_t>& blocks) {
  std::vector<Extent> extents;
  for (const uint32_t block : blocks) {
    const uint64_t offset = uint64_t{block} * kBlockSize;
    const bool follows = !extents.empty() && extents.back().data.size() < kZerosAtOnce &&
                         extents.back().offset + extents.back().data.size() == offset;
    if (!follows) extents.push_back({offset, {}, /*in_place=*/true});
    Extent& last = extents.back();
    last.data = std::span(kZeroBytes).first(last.data.size() + kBlockSize);
  }
  return extents;
}

// Room for `absent`; zeros are there afterwards. Files can only be given room from their start on,
// so holes that are to stay holes get some too, and give it back.
Status Reserve(StoreParts& parts, Chunk& chunk, const std::vector<uint32_t>& absent, uint32_t end) {
  ASSIGN_OR_RETURN(const std::shared_ptr<File> file, OpenToChange(parts, chunk));
  // What a full disk could not erase must not show.
  RETURN_IF_ERROR(EraseBlocks(parts, chunk, absent));
  BlockEdits rows(chunk);
  ASSIGN_OR_RETURN(SortedBlocks before, SortBlocks(rows, 0, end));
  const Status reserved = file->Preallocate(uint64_t{end} * kBlockSize);
  chunk.ForgetSize();
  if (!reserved.ok() && reserved.code() != ErrorCode::kNoSpace) {
    return parts.health.Fatal(reserved);
  }
  std::vector<uint32_t>& spare = before.absent;
  if (reserved.ok()) {
    std::erase_if(spare, [&](uint32_t block) { return std::ranges::binary_search(absent, block); });
  } else {
    ASSIGN_OR_RETURN(const std::optional<ChunkRow> row, chunk.Row());
    if (!row) {
      chunk.Reset();
      RETURN_IF_ERROR(parts.files.Remove(chunk.id()));
      return reserved;
    }
  }
  RETURN_IF_ERROR(EraseBlocks(parts, chunk, std::move(spare)));
  return reserved;
}

// What a fill does to each block that it changes.
struct FillPlan {
  std::vector<uint32_t> added;    // They become present, as zeros.
  std::vector<uint32_t> zeroed;   // They are overwritten with zeros.
  std::vector<uint32_t> cleared;  // They stop being present.
};

// A hole must not uncover a block of a lower layer, and an allocation must not hide one.
Result<FillPlan> PlanFill(Chunk& chunk, const ChunkWrite& write) {
  BlockEdits rows(chunk);
  ASSIGN_OR_RETURN(const SortedBlocks blocks,
                   SortBlocks(rows, write.offset / kBlockSize,
                              (write.offset + write.fill_bytes) / kBlockSize));
  FillPlan plan;
  for (const uint32_t block : blocks.absent) {
    const bool is_hole = write.fill == FillKind::kHole;
    if (write.fill == FillKind::kZero || is_hole == write.IsShownBelow(block)) {
      plan.added.push_back(block);
    }
  }
  if (write.fill == FillKind::kAllocate) return plan;
  for (const uint32_t block : blocks.present) {
    const bool stays = write.fill == FillKind::kZero || write.IsShownBelow(block);
    (stays ? plan.zeroed : plan.cleared).push_back(block);
  }
  return plan;
}

Status AdmitFill(StoreParts& parts, Chunk& chunk, const ChunkWrite& write, const FillPlan& plan) {
  if (write.fill == FillKind::kHole) return OkStatus();
  if (!write.below.empty()) return parts.room.Admit(plan.added.size() * kBlockSize, write.ordered);
  return AdmitBlocks(parts, chunk, write.offset, write.fill_bytes, write.ordered);
}

// A hole over a lower layer stays present, so that it hides that layer, but takes no space.
Status PunchPresent(StoreParts& parts, Chunk& chunk, const FillPlan& plan) {
  // A chunk without blocks is not an absent one (rule C10), and has a file as any other.
  RETURN_IF_ERROR(PunchPresentBlocks(parts, chunk, plan.added));
  return EraseBlocks(parts, chunk, plan.zeroed);
}

// In the order of cuts: blocks stop being present before their bytes go, and those are gone from
// the disk before anything else may lie there.
Status EraseCleared(StoreParts& parts, Chunk& chunk, PgId group, std::vector<uint32_t> blocks) {
  if (blocks.empty()) return OkStatus();
  RETURN_IF_ERROR(EraseBlocks(parts, chunk, std::move(blocks)));
  // Once more: a sync between row and erasure does not count.
  parts.unsealed.NoteChange(chunk.id(), group, parts.clock.Now());
  return SyncBytes(parts, chunk);
}

}  // namespace

Status CheckFill(const ChunkWrite& write) {
  RETURN_IF_ERROR(CheckChunkId(write.id));
  RETURN_IF_ERROR(CheckFileState(write.file));
  const bool whole_blocks = write.offset % kBlockSize == 0 && write.fill_bytes % kBlockSize == 0;
  if (whole_blocks && write.data.empty() && write.fill_bytes > 0 &&
      uint64_t{write.offset} + write.fill_bytes <= write.file.chunk_size) {
    return OkStatus();
  }
  return Status::Error(ErrorCode::kInvalidArgument,
                       "invalid fill of {} bytes at offset {} of chunk {}", write.fill_bytes,
                       write.offset, write.id);
}

Status FillChunk(StoreParts& parts, Chunk& chunk, const ChunkWrite& write) {
  RETURN_IF_ERROR(MeetFile(parts, chunk, write));
  static const uint32_t zero_crc = Crc32c(std::span(kZeroBytes).first(kBlockSize));
  ASSIGN_OR_RETURN(FillPlan plan, PlanFill(chunk, write));
  RETURN_IF_ERROR(AdmitFill(parts, chunk, write, plan));
  RETURN_IF_ERROR(BeginChange(parts, chunk));
  const bool is_hole = write.fill == FillKind::kHole;
  if (!is_hole && !plan.added.empty()) {
    RETURN_IF_ERROR(Reserve(parts, chunk, plan.added, plan.added.back() + 1));
  } else if (!write.below.empty()) {
    RETURN_IF_ERROR(OpenToChange(parts, chunk));
  }
  BlockEdits edits(chunk);
  for (const uint32_t block : plan.added) RETURN_IF_ERROR(edits.Set(block, zero_crc));
  for (const uint32_t block : plan.zeroed) RETURN_IF_ERROR(edits.Set(block, zero_crc));
  for (const uint32_t block : plan.cleared) RETURN_IF_ERROR(edits.Clear(block));
  RETURN_IF_ERROR(is_hole ? PunchPresent(parts, chunk, plan)
                          : WriteExtents(parts, chunk, ZerosOver(plan.zeroed)));
  RETURN_IF_ERROR(CommitChange(parts, chunk, RowAfter(write), edits));
  return EraseCleared(parts, chunk, write.group, std::move(plan.cleared));
}

}  // namespace cairn
