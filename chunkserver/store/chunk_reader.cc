#include "chunkserver/store/chunk_reader.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <memory>
#include <utility>

#include "chunkserver/store/chunk_cut.h"
#include "common/crc32c.h"

namespace cairn {
namespace {

uint32_t ZeroBlockCrc() {
  static const uint32_t crc = Crc32c(std::array<std::byte, kBlockSize>{});
  return crc;
}

// Whether the bytes of a block are right; zeros them if it was never written.
bool SettleBlock(std::span<std::byte> bytes, const CrcRow& row, uint32_t bit, uint32_t& crc) {
  if (row.Has(bit)) {
    crc = row.crcs[bit];
    return Crc32c(bytes) == crc;
  }
  std::memset(bytes.data(), 0, bytes.size());
  crc = ZeroBlockCrc();
  return true;
}

// Hands over each block of `bytes`, of which `first` is the first, with its row of CRCs.
template <typename Visit>
Status VisitBlocks(Chunk& chunk, uint32_t first, std::span<std::byte> bytes, const Visit& visit) {
  CrcRow row;
  for (size_t at = 0; at < bytes.size(); at += kBlockSize) {
    const uint32_t block = first + static_cast<uint32_t>(at / kBlockSize);
    if (at == 0 || block % kBlocksPerRow == 0) {
      ASSIGN_OR_RETURN(row, chunk.Crcs(block / kBlocksPerRow));
    }
    visit(block, bytes.subspan(at, kBlockSize), std::as_const(row));
  }
  return OkStatus();
}

Status Mismatch(StoreParts& parts, ChunkId id, uint32_t block, bool settle) {
  if (parts.doubts.IsSuspect(id, block)) {
    return Status::Error(ErrorCode::kCorruption,
                         "chunk {} block {} is suspect after an unclean shutdown", id, block);
  }
  if (settle) ReportDamage(parts, id, block);
  return Status::Error(ErrorCode::kCorruption, "chunk {} block {} is corrupt", id, block);
}

// REQUIRES: rows are added in ascending order.
void AddToPresence(size_t row_number, const CrcRow& crcs, ChunkPresence& presence) {
  static const uint32_t crc_of_zeros = Crc32c(std::array<std::byte, kBlockSize>{});
  presence.rows.resize(row_number + 1);
  presence.rows.back() = crcs.present;
  uint64_t zeros = 0;
  for (uint32_t bit = 0; bit < kBlocksPerRow; ++bit) {
    if (crcs.crcs[bit] == crc_of_zeros) zeros |= uint64_t{1} << bit;
  }
  if ((zeros & crcs.present) == 0) return;
  presence.zero_rows.resize(row_number + 1);
  presence.zero_rows.back() = zeros & crcs.present;
}

}  // namespace

Result<ChunkRead> ReadBlocks(StoreParts& parts, Chunk& chunk, uint32_t first, uint32_t count,
                             bool settle, uint32_t cut) {
  ChunkRead read;
  read.data = Payload::Allocate(size_t{count} * kBlockSize);
  read.crcs.resize(count, ZeroBlockCrc());
  const std::span<std::byte> all = read.data.writable();
  const uint64_t offset = uint64_t{first} * kBlockSize;
  const size_t shown = std::clamp<uint64_t>(cut, offset, offset + all.size()) - offset;
  const std::span<std::byte> bytes =
      all.first((shown + kBlockSize - 1) / kBlockSize * kBlockSize);
  RETURN_IF_ERROR(chunk.ReadBytes(offset, bytes));
  Status status;
  // All blocks are looked at even after a bad one, so that each is counted.
  RETURN_IF_ERROR(VisitBlocks(chunk, first, bytes, [&](uint32_t block, auto here, auto& row) {
    uint32_t& crc = read.crcs[block - first];
    const bool matches = SettleBlock(here, row, block % kBlocksPerRow, crc);
    if (matches && !parts.doubts.IsSuspect(chunk.id(), block)) return;
    status = Mismatch(parts, chunk.id(), block, settle);
  }));
  if (!status.ok()) return Fail(std::move(status));
  std::memset(all.data() + shown, 0, all.size() - shown);
  const std::span<std::byte> last = bytes.last(shown % kBlockSize == 0 ? 0 : kBlockSize);
  if (!last.empty()) read.crcs[shown / kBlockSize] = Crc32c(last);
  return read;
}

std::optional<ChunkRead> ReadCachedBlocks(Chunk& chunk, const FileState& file, uint32_t first,
                                          uint32_t count) {
  const uint32_t first_row = first / kBlocksPerRow;
  const auto loaded = chunk.Peek(first_row, (first + count - 1) / kBlocksPerRow);
  if (!loaded || !CheckFits(chunk.id(), loaded->row, file).ok() ||
      MissedCut(chunk.id(), loaded->row, file)) {
    return std::nullopt;
  }
  ChunkRead read{.data = Payload::Allocate(size_t{count} * kBlockSize),
                 .crcs = std::vector<uint32_t>(count),
                 .version = loaded->row.version};
  const std::span<std::byte> bytes = read.data.writable();
  const std::optional<size_t> filled =
      loaded->file->ReadCached(uint64_t{first} * kBlockSize, bytes);
  if (!filled) return std::nullopt;
  std::memset(bytes.data() + *filled, 0, bytes.size() - *filled);
  for (uint32_t i = 0; i < count; ++i) {
    const CrcRow& row = loaded->crcs[(first + i) / kBlocksPerRow - first_row];
    const std::span<std::byte> block = bytes.subspan(size_t{i} * kBlockSize, kBlockSize);
    if (!SettleBlock(block, row, (first + i) % kBlocksPerRow, read.crcs[i])) return std::nullopt;
  }
  return read;
}

Result<BlockCheck> CheckBlocks(StoreParts& parts, Chunk& chunk, uint32_t first, uint32_t count,
                               bool settle) {
  std::vector<std::byte> bytes(size_t{count} * kBlockSize);
  const uint64_t offset = uint64_t{first} * kBlockSize;
  RETURN_IF_ERROR(chunk.DropCached(offset, bytes.size()));
  RETURN_IF_ERROR(chunk.ReadBytes(offset, bytes));
  // What was read for this alone must not push out what clients use.
  RETURN_IF_ERROR(chunk.DropCached(offset, bytes.size()));
  BlockCheck check;
  RETURN_IF_ERROR(VisitBlocks(chunk, first, bytes, [&](uint32_t block, auto here, auto& row) {
    const uint32_t bit = block % kBlocksPerRow;
    if (!row.Has(bit)) return;
    ++check.present_blocks;
    if (Crc32c(here) == row.crcs[bit] || parts.doubts.IsSuspect(chunk.id(), block)) return;
    check.bad_blocks.push_back(block);
    if (settle) ReportDamage(parts, chunk.id(), block);
  }));
  check.bytes = std::move(bytes);
  return check;
}

Result<std::optional<ChunkInfo>> InfoOf(const IndexView& view, ChunkId id) {
  ASSIGN_OR_RETURN(std::optional<ChunkRow> row, view.Chunk(id));
  if (!row) return std::optional<ChunkInfo>();
  ChunkInfo info{.id = id,
                 .version = row->version,
                 .generation = row->stamp,
                 .digest = row->digest,
                 .last_session = row->last_session,
                 .last_sequence = row->last_sequence,
                 .sealed = row->sealed,
                 .chunk_size = row->chunk_size,
                 .present_blocks = row->present_blocks,
                 .append = row->append};
  if (!row->sealed) {
    ASSIGN_OR_RETURN(info.digest, view.Digest(id));
  }
  return std::optional<ChunkInfo>(info);
}

Result<std::optional<ChunkBlocks>> BlocksOf(StoreParts& parts, Chunk& chunk) {
  const IndexView view = parts.index->View();
  ASSIGN_OR_RETURN(std::optional<ChunkInfo> info, InfoOf(view, chunk.id()));
  if (!info) return std::optional<ChunkBlocks>();
  ChunkBlocks blocks;
  blocks.info = *info;
  RETURN_IF_ERROR(view.VisitCrcs(chunk.id(), 0, [&](uint32_t row_number, const CrcRow& row) {
    for (uint32_t bit = 0; bit < kBlocksPerRow; ++bit) {
      if (!row.Has(bit)) continue;
      const size_t block = size_t{row_number} * kBlocksPerRow + bit;
      blocks.crcs.resize(block + 1);
      blocks.present.resize(block + 1);
      blocks.crcs[block] = row.crcs[bit];
      blocks.present[block] = true;
    }
    return OkStatus();
  }));
  blocks.suspect.resize(blocks.crcs.size());
  for (uint32_t block : parts.doubts.Suspects(chunk.id())) {
    if (block < blocks.suspect.size()) blocks.suspect[block] = true;
  }
  return std::optional<ChunkBlocks>(std::move(blocks));
}

Result<ChunkPresencePtr> PresenceOf(StoreParts& parts, Chunk& chunk) {
  ASSIGN_OR_RETURN(const std::optional<ChunkRow> row, chunk.Row());
  auto presence = std::make_shared<ChunkPresence>();
  if (!row) return presence;
  presence->exists = true;
  presence->version = row->version;
  presence->stamp = row->stamp;
  presence->chunk_size = row->chunk_size;
  std::vector<uint64_t>& rows = presence->rows;
  const uint32_t row_count = row->chunk_size / kBlockSize / kBlocksPerRow;
  if (row->sealed) {
    const auto add = [&](uint32_t row_number, const CrcRow& crcs) {
      if (row_number >= row_count) return OkStatus();
      AddToPresence(row_number, crcs, *presence);
      return OkStatus();
    };
    RETURN_IF_ERROR(parts.index->View().VisitCrcs(chunk.id(), 0, add));
    return presence;
  }
  // A scan of the index would step over every recent write of these rows.
  for (uint32_t found = 0; found < row->present_blocks && rows.size() < row_count;) {
    ASSIGN_OR_RETURN(const CrcRow crcs, chunk.Crcs(static_cast<uint32_t>(rows.size())));
    AddToPresence(rows.size(), crcs, *presence);
    found += static_cast<uint32_t>(std::popcount(crcs.present));
  }
  return presence;
}

}  // namespace cairn
