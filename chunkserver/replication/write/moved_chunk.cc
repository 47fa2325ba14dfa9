#include "chunkserver/replication/write/moved_chunk.h"

#include <algorithm>
#include <array>
#include <cstring>

#include "chunkserver/replication/core/erasure_code.h"
#include "chunkserver/store/sparse_chunks.h"
#include "common/crc32c.h"

namespace cairn {
namespace {

using BlockUse = MovedChunk::Use;

// Each hole costs a write of its own, so shorter ones are stored as zeros.
constexpr uint32_t kMinMovedHoleBlocks = 16;

std::span<const std::byte> BlocksIn(const Payload& bytes, size_t first, size_t count = 1) {
  return bytes.bytes().subspan(first * kBlockSize, count * kBlockSize);
}

// Calls `visit(use, blocks)` for each run of blocks with the same use.
template <typename Visit>
void ForEachUse(const std::vector<BlockUse>& uses, const Visit& visit) {
  for (uint32_t first = 0, end = 0; first < uses.size(); first = end) {
    while (end < uses.size() && uses[end] == uses[first]) ++end;
    visit(uses[first], BlockRange{first, end});
  }
}

void StoreShortHoles(MovedChunk::Piece& piece) {
  if (piece.read.data.empty()) return;
  ForEachUse(piece.uses, [&](BlockUse use, BlockRange run) {
    if (use != BlockUse::kHole || run.count() >= kMinMovedHoleBlocks) return;
    std::fill_n(piece.uses.begin() + run.first, run.count(), BlockUse::kStored);
  });
}

void ComputeCrcs(MovedChunk::Piece& piece) {
  piece.read.crcs.resize(piece.uses.size());
  for (size_t block = 0; block < piece.uses.size(); ++block) {
    if (piece.uses[block] != BlockUse::kStored) continue;
    piece.read.crcs[block] = Crc32c(BlocksIn(piece.read.data, block));
  }
}

}  // namespace

MovedChunk::MovedChunk(ChunkId id, uint32_t chunk_size, uint64_t generation, CodeGeometry code,
                       std::string_view digest_key)
    : code_(code), manifest_(id, chunk_size, generation), is_created_(std::max(code.parts(), 1U)) {
  digests_.reserve(is_created_.size());
  while (digests_.size() < is_created_.size()) digests_.emplace_back(digest_key);
}

void MovedChunk::AddWrite(uint32_t part, uint32_t first_row, Piece piece,
                          std::vector<PartWrite>& writes) {
  static constexpr std::array<std::byte, kBlockSize> kZeroBlock{};
  StoreShortHoles(piece);
  LayerCalls::Write write;
  std::vector<BlockRange> stored;
  ForEachUse(piece.uses, [&](BlockUse use, BlockRange blocks) {
    if (use == BlockUse::kAbsent) return;
    v1::WriteLayerRequest::Run& run = *write.request.add_runs();
    run.set_first_block(first_row + blocks.first);
    run.set_block_count(blocks.count());
    run.set_is_hole(use == BlockUse::kHole);
    for (uint32_t block = blocks.first; block < blocks.end; ++block) {
      digests_[part].Add(first_row + block,
                         run.is_hole() ? kZeroBlock : BlocksIn(piece.read.data, block));
      if (!run.is_hole()) write.request.add_crcs(piece.read.crcs[block]);
    }
    if (!run.is_hole()) stored.push_back(blocks);
  });
  if (write.request.runs().empty()) return;

  const size_t size = static_cast<size_t>(write.request.crcs_size()) * kBlockSize;
  if (stored.size() == 1) {
    write.payload = piece.read.data.Slice(size_t{stored.front().first} * kBlockSize, size);
  } else if (size > 0) {
    write.payload = Payload::Allocate(size);
    auto to = write.payload.writable().begin();
    for (const BlockRange run : stored) {
      to = std::ranges::copy(BlocksIn(piece.read.data, run.first, run.count()), to).out;
    }
  }
  is_created_[part] = true;
  writes.push_back({part, std::move(write)});
}

// Nothing is overwritten in a coded layer, so zeros need no space there even if they had some.
std::vector<MovedChunk::Piece> MovedChunk::SplitIntoParts(const std::vector<Piece>& pieces) {
  uint32_t rows = 0;
  for (uint32_t block = 0; block < pieces.size() * kPieceBlocks; ++block) {
    if (pieces[block / kPieceBlocks].uses[block % kPieceBlocks] == Use::kAbsent) continue;
    rows = std::max(rows, code_.RowOfBlock(block) + 1);
  }
  std::vector<Piece> parts(code_.parts());
  for (Piece& part : parts) {
    part.uses.resize(rows);
    part.read.crcs.assign(rows, CrcOfZeroBlock());
    if (rows > 0) part.read.data = Payload::Allocate(size_t{rows} * kBlockSize);
  }
  for (uint32_t number = 0; number < code_.data_parts; ++number) {
    Piece& part = parts[number];
    for (uint32_t row = 0; row < rows; ++row) {
      const uint32_t block = code_.BlockAt(number, row);
      const uint32_t at = block % kPieceBlocks;
      const Piece* from =
          block / kPieceBlocks < pieces.size() ? &pieces[block / kPieceBlocks] : nullptr;
      const Use use = from == nullptr ? Use::kAbsent : from->uses[at];
      const bool has_data = use == Use::kStored && (from->read.crcs[at] != CrcOfZeroBlock() ||
                                                    !IsAllZeros(BlocksIn(from->read.data, at)));
      std::byte* const to = &part.read.data.writable()[size_t{row} * kBlockSize];
      if (has_data) {
        std::memcpy(to, BlocksIn(from->read.data, at).data(), kBlockSize);
        part.read.crcs[row] = from->read.crcs[at];
        for (Piece& parity : std::span(parts).subspan(code_.data_parts)) parity.uses[row] = use;
        ++stored_blocks_;
      } else {
        std::memset(to, 0, kBlockSize);
      }
      if (use == Use::kAbsent) continue;
      part.uses[row] = has_data ? Use::kStored : Use::kHole;
      manifest_.Set(code_.BlockAt(number, next_row_ + row),
                    has_data ? ChunkManifest::Block::kData : ChunkManifest::Block::kZeros,
                    part.read.crcs[row]);
    }
  }
  return parts;
}

// Every parity part then takes part in decoding data, which must yield the same bytes.
Status MovedChunk::AddParity(std::vector<Piece>& parts) const {
  const ErasureCode code(code_);
  std::vector<ErasureCode::Source> data;
  std::vector<ErasureCode::Target> parity;
  for (uint32_t part = 0; part < parts.size(); ++part) {
    Payload& bytes = parts[part].read.data;
    part < code_.data_parts ? data.push_back({part, bytes.bytes()})
                            : parity.push_back({part, bytes.writable()});
  }
  code.Compute(data, parity);
  for (Piece& part : std::span(parts).subspan(code_.data_parts)) ComputeCrcs(part);

  const uint32_t first_lost = (manifest_.id.index + (next_row_ / kPieceBlocks)) % code_.data_parts;
  for (size_t used = 0; used < parity.size();) {
    std::vector<ErasureCode::Source> sources = data;
    std::vector<ErasureCode::Target> lost;
    std::vector<Payload> decoded;
    for (; used < parity.size() && lost.size() < data.size(); ++used) {
      const auto part = static_cast<uint32_t>((first_lost + lost.size()) % code_.data_parts);
      sources[part] = {parity[used].part, parity[used].bytes};
      lost.push_back(
          {part, decoded.emplace_back(Payload::Allocate(data[0].bytes.size())).writable()});
    }
    code.Compute(sources, lost);
    for (const ErasureCode::Target& target : lost) {
      if (std::memcmp(target.bytes.data(), data[target.part].bytes.data(), target.bytes.size()) ==
          0) {
        continue;
      }
      return Status::Error(ErrorCode::kInternal,
                           "the parity of chunk {} does not decode to its data", manifest_.id);
    }
  }
  return OkStatus();
}

std::vector<MovedChunk::PartWrite> MovedChunk::CreateDataParts() {
  std::vector<PartWrite> writes;
  for (uint32_t part = 0; code_.is_coded() && part < code_.data_parts; ++part) {
    is_created_[part] = true;
    writes.push_back({part, {}});
  }
  return writes;
}

Result<std::vector<MovedChunk::PartWrite>> MovedChunk::AddBatch(const std::vector<Piece>& pieces) {
  std::vector<Piece> parts = code_.is_coded() ? SplitIntoParts(pieces) : pieces;
  if (!code_.is_coded()) {
    stored_blocks_ += static_cast<uint32_t>(std::ranges::count(parts.front().uses, Use::kStored));
  } else if (!parts.front().uses.empty()) {
    RETURN_IF_ERROR(AddParity(parts));
  }
  std::vector<PartWrite> writes;
  for (uint32_t part = 0; part < parts.size(); ++part) {
    AddWrite(part, next_row_, std::move(parts[part]), writes);
  }
  next_row_ += kPieceBlocks;
  return writes;
}

std::vector<MovedChunk::PartWrite> MovedChunk::Finish() {
  std::vector<PartWrite> writes;
  Piece tail;
  if (code_.is_coded()) {
    tail.read.data = manifest_.Serialize();
    tail.uses.assign(tail.read.data.size() / kBlockSize, Use::kStored);
    ComputeCrcs(tail);
  }
  for (uint32_t part = 0; part < is_created_.size(); ++part) {
    if (code_.is_coded() && part >= code_.data_parts) {
      AddWrite(part, code_.CountRows(manifest_.chunk_size), tail, writes);
    }
    if (!is_created_[part]) writes.push_back({part, {}});
  }
  return writes;
}

}  // namespace cairn
