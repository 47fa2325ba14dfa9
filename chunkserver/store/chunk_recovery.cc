#include "chunkserver/store/chunk_recovery.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <set>
#include <string>
#include <vector>

#include "chunkserver/store/chunk_change.h"
#include "chunkserver/store/chunk_journal.h"
#include "chunkserver/store/content_mark.h"
#include "chunkserver/store/file_sweep.h"
#include "chunkserver/store/set_aside.h"
#include "common/crc32c.h"
#include "common/logging.h"
#include "common/sha256.h"

namespace cairn {
namespace {

// An index without sum rows has all its chunk rows read.
Status LoadUsage(StoreParts& parts, const std::vector<ChunkId>& unsealed) {
  const IndexView view = parts.index->View();
  if (!parts.index->has_sums()) {
    return view.VisitChunks(std::nullopt, SIZE_MAX, [&](ChunkId id, const ChunkRow& row) {
      parts.usage.Add(id, row);
      if (row.sealed) parts.sums.Load({row.group, 0}, SumsOfChunk(id, row));
    });
  }
  RETURN_IF_ERROR(view.VisitSums(
      std::nullopt, [&](SumSlot slot, const SumRow& sums) { parts.sums.Load(slot, sums); }));
  for (const auto& [group, sums] : parts.sums.Totals()) parts.usage.AddSums(group, sums);
  for (const ChunkId id : unsealed) {
    ASSIGN_OR_RETURN(const std::optional<ChunkRow> row, view.Chunk(id));
    if (row) parts.usage.Add(id, *row);
  }
  return OkStatus();
}

bool IsZero(std::span<const std::byte> block) {
  static constexpr std::array<std::byte, kBlockSize> kZeroBlock{};
  return std::memcmp(block.data(), kZeroBlock.data(), kBlockSize) == 0;
}

// Compares the file of one chunk with its rows, and changes nothing.
class ChunkProof {
 public:
  // `buffer`: room for the blocks of one row.
  ChunkProof(StoreParts& parts, Chunk& chunk, std::span<std::byte> buffer)
      : parts_(parts), chunk_(chunk), buffer_(buffer) {}

  Status Run() {
    ASSIGN_OR_RETURN(const uint64_t size, chunk_.FileSize());
    uint32_t next = 0;
    const auto visit = [&](uint32_t row_number, const CrcRow& row) -> Status {
      for (; next < row_number; ++next) RETURN_IF_ERROR(Look(next, CrcRow(), size));
      next = row_number + 1;
      return Look(row_number, row, size);
    };
    RETURN_IF_ERROR(parts_.index->View().VisitCrcs(chunk_.id(), 0, visit));
    for (; uint64_t{next} * kRowBytes < size; ++next) RETURN_IF_ERROR(Look(next, CrcRow(), size));
    return OkStatus();
  }
  // Present blocks that do not match their CRC.
  const std::vector<uint32_t>& mismatched() const { return mismatched_; }
  // Blocks that are not present and hold bytes.
  const std::vector<uint32_t>& stray() const { return stray_; }
  // A hash over the bytes of all present blocks.
  std::string hash() const { return Sha256(block_hashes_); }

  static constexpr uint64_t kRowBytes = uint64_t{kBlocksPerRow} * kBlockSize;

 private:
  // Reads the row's 64 blocks at once.
  Status Look(uint32_t row_number, const CrcRow& row, uint64_t file_size) {
    const uint64_t start = row_number * kRowBytes;
    if (row.present == 0 && start >= file_size) return OkStatus();
    RETURN_IF_ERROR(chunk_.ReadBytes(start, buffer_));
    for (uint32_t bit = 0; bit < kBlocksPerRow; ++bit) {
      const uint32_t block = row_number * kBlocksPerRow + bit;
      const auto bytes = buffer_.subspan(size_t{bit} * kBlockSize, kBlockSize);
      if (row.Has(bit) && Crc32c(bytes) != row.crcs[bit]) mismatched_.push_back(block);
      if (row.Has(bit)) block_hashes_ += Sha256(bytes);
      if (!row.Has(bit) && !IsZero(bytes)) stray_.push_back(block);
    }
    return OkStatus();
  }

  StoreParts& parts_;
  Chunk& chunk_;
  const std::span<std::byte> buffer_;
  std::vector<uint32_t> mismatched_;
  std::vector<uint32_t> stray_;
  std::string block_hashes_;
};

// Returns the chunks whose files the journal's replay would change.
Result<std::set<ChunkId>> FindChangedByReplay(StoreParts& parts) {
  std::set<ChunkId> changed;
  std::array<std::byte, kBlockSize> stored{};
  const auto compare =
      [&](ChunkId id, uint32_t block, std::span<const std::byte> bytes) -> Status {
        const std::shared_ptr<Chunk> chunk = parts.chunks.Get(id);
        absl::WriterMutexLock lock(&chunk->mu);
        RETURN_IF_ERROR(chunk->ReadBytes(uint64_t{block} * kBlockSize, stored));
        if (!std::ranges::equal(stored, bytes)) changed.insert(id);
        return OkStatus();
      };
  RETURN_IF_ERROR(parts.index->View().VisitJournal(compare));
  return changed;
}

// Bytes that differ from the rows may be those of synced writes whose rows are lost. The journal's
// replay and the erasure of stray bytes would destroy them. The copies are on disk on return.
Status SalvageDifferingFiles(StoreParts& parts, const std::vector<ChunkId>& unsealed,
                             std::span<std::byte> buffer, Salvage& salvage) {
  ASSIGN_OR_RETURN(const std::set<ChunkId> replayed, FindChangedByReplay(parts));
  for (const ChunkId id : unsealed) {
    const std::shared_ptr<Chunk> chunk = parts.chunks.Get(id);
    absl::WriterMutexLock lock(&chunk->mu);
    ChunkProof proof(parts, *chunk, buffer);
    RETURN_IF_ERROR(proof.Run());
    if (proof.mismatched().empty() && proof.stray().empty() && !replayed.contains(id)) continue;
    RETURN_IF_ERROR(salvage.Copy(id, parts.files.Path(id)));
  }
  return parts.health.Fatal(parts.files.SyncAll());
}

// What lies under the blocks of an unsealed chunk is proven, doubted or erased.
Status VerifyChunk(StoreParts& parts, ChunkId id, std::span<std::byte> buffer) {
  std::shared_ptr<Chunk> chunk = parts.chunks.Get(id);
  absl::WriterMutexLock lock(&chunk->mu);
  ASSIGN_OR_RETURN(std::optional<ChunkRow> row, chunk->Row());
  if (!row) return Status::Error(ErrorCode::kIoError, "unsealed chunk {} has no index row", id);
  if (row->sealed)
    return Status::Error(ErrorCode::kIoError, "chunk {} is listed as unsealed but is sealed", id);
  ChunkProof proof(parts, *chunk, buffer);
  RETURN_IF_ERROR(proof.Run());
  size_t suspects = 0;
  for (const uint32_t block : proof.mismatched()) {
    if (parts.doubts.IsRecorded(id, block)) {
      ReportDamage(parts, id, block);
    } else {
      parts.doubts.AddSuspect(id, row->group, block);
      ++suspects;
    }
  }
  if (suspects > 0)
    LOG_WARN("suspect blocks found after an unclean shutdown chunk={} blocks={}", id, suspects);
  // What a crash left of a change whose row it took away. A later write beside it, cut short by the
  // next loss of power, would bring it back in a block that is then accepted as it is.
  if (!proof.stray().empty()) {
    LOG_INFO("erased data that has no index row chunk={} blocks={}", id, proof.stray().size());
    RETURN_IF_ERROR(EraseBlocks(parts, *chunk, proof.stray()));
  }
  // Without a file, a later start could take one of an earlier chunk back from aside/.
  const Status opened = internal::StatusOf(OpenToChange(parts, *chunk));
  if (opened.code() != ErrorCode::kNoSpace) RETURN_IF_ERROR(opened);
  // A block that matches its CRC may still be older or newer than its row (rule C15).
  SetContentMark(*row, proof.hash());
  BlockEdits none(*chunk);
  return CommitChange(parts, *chunk, *row, none);
}

}  // namespace

Status RecoverChunks(StoreParts& parts, bool clean_stop, Salvage& salvage) {
  const bool in_order = clean_stop && !salvage.is_under_way();
  // After a clean stop only chunks whose suspects were never resolved are left.
  ASSIGN_OR_RETURN(std::vector<ChunkId> unsealed, parts.index->View().Unsealed());
  RETURN_IF_ERROR(LoadUsage(parts, unsealed));
  RETURN_IF_ERROR(parts.index->View().VisitDamage(
      [&](const DamagedBlock& damaged) { parts.doubts.AddRecorded(damaged.id, damaged.block); }));
  RETURN_IF_ERROR(TakeBackHalfSetAside(parts));
  RETURN_IF_ERROR(BeginSweep(parts, in_order, salvage));
  std::vector<std::byte> buffer(ChunkProof::kRowBytes);
  if (salvage.is_under_way()) {
    RETURN_IF_ERROR(SalvageDifferingFiles(parts, unsealed, buffer, salvage));
    RETURN_IF_ERROR(salvage.Finish());
  }
  RETURN_IF_ERROR(ReplayJournal(parts));
  for (ChunkId id : unsealed) RETURN_IF_ERROR(VerifyChunk(parts, id, buffer));
  // What was erased, and names removed by whoever ran before: see ChunkFiles::SyncRemoval.
  if (!in_order) RETURN_IF_ERROR(parts.health.Fatal(parts.files.SyncAll()));
  if (!unsealed.empty()) LOG_INFO("unsealed chunks verified count={}", unsealed.size());
  return OkStatus();
}

}  // namespace cairn
