#include "chunkserver/replication/layers/coded_chunk.h"

#include <algorithm>
#include <bit>
#include <numeric>

#include "chunkserver/replication/core/erasure_code.h"
#include "chunkserver/replication/core/seeded_bug.h"
#include "chunkserver/replication/core/wire.h"

namespace cairn {
namespace {

using PartAction = v1::ReadLayerRequest;

size_t BytesOfRows(uint32_t rows) {
  return size_t{rows} * kBlockSize;
}

// Returns `rows`, of which `bytes` are the range `inner` and the rest are zeros.
Payload PadRows(BlockRange rows, BlockRange inner, const Payload& bytes) {
  if (inner.count() == rows.count()) return bytes;
  Payload padded = Payload::Allocate(BytesOfRows(rows.count()));
  std::ranges::fill(padded.writable(), std::byte{0});
  if (!bytes.empty()) {
    std::ranges::copy(bytes.bytes(), &padded.writable()[BytesOfRows(inner.first - rows.first)]);
  }
  return padded;
}

// The CRCs of a reply have been checked against its bytes.
bool HasWritersCrcs(const ChunkManifest& manifest, const CodeGeometry& code, uint32_t part,
                    uint32_t first_row, const v1::ReadLayerResponse& response) {
  if (part >= code.data_parts || ReplicationBugIs(ReplicationBug::kDecodesUnchecked)) return true;
  uint32_t row = first_row;
  return std::ranges::all_of(response.crcs(), [&](uint32_t crc) {
    return crc == manifest.CrcOf(code.BlockAt(part, row++));
  });
}

Status PartDiffers(ChunkId part) {
  return Status::Error(ErrorCode::kCorruption, "part {} differs from its manifest", part);
}

}  // namespace

CodedChunk::CodedChunk(LayerCalls& calls, ChunkId id, const ChunkGroups& groups, Purpose purpose)
    : calls_(calls), id_(id), groups_(groups), purpose_(purpose) {
  calls_.AwaitRows(groups_);
}

Duration CodedChunk::patience() const {
  return purpose_ == Purpose::kRead ? kShortLayerPatience : kLongLayerPatience;
}

v1::ReadLayerRequest CodedChunk::MakeRequest(v1::ReadLayerRequest::Action action, uint32_t part,
                                             BlockRange rows) const {
  v1::ReadLayerRequest request;
  request.set_action(action);
  request.mutable_chunk()->set_group(groups_.Of(part).value);
  request.mutable_chunk()->set_inode(id_.inode.value);
  request.mutable_chunk()->set_index(StoredId(part).index);
  request.set_first_block(rows.first);
  request.set_block_count(rows.count());
  return request;
}

std::vector<uint32_t> CodedChunk::RankParts(uint32_t first, uint32_t end) const {
  std::vector<std::tuple<bool, bool, bool, uint32_t>> ranks;
  for (uint32_t part = first; part < end; ++part) {
    const PgId group = groups_.Of(part);
    const GroupRowPtr row = calls_.parts().table.Current(group).row;
    const bool is_doubtful = row == nullptr || calls_.IsSilent(group) || row->IsRebuilding();
    ranks.emplace_back(part == avoided_, is_doubtful, !calls_.IsOwn(group), part);
  }
  std::ranges::sort(ranks);
  std::vector<uint32_t> parts;
  parts.reserve(ranks.size());
  for (const auto& rank : ranks) parts.push_back(std::get<3>(rank));
  return parts;
}

bool CodedChunk::Accept(uint32_t part, const Result<LayerReply>& reply, Losses& losses) {
  if (reply && !reply->response.absent()) return true;
  const Status cause =
      reply ? Status::Error(ErrorCode::kChunkMissing, "part {} is missing", StoredId(part))
            : reply.error();
  const bool is_corrupt = cause.code() == ErrorCode::kCorruption;
  // A disk that is rebuilding has no more to offer than the others.
  const bool is_lasting =
      is_corrupt || cause.code() == ErrorCode::kChunkMissing || cause.code() == ErrorCode::kIoError;
  losses.lasting += is_lasting ? 1 : 0;
  losses.absent += reply ? 1 : 0;
  losses.has_corruption |= is_corrupt;
  if (reply || is_corrupt) bad_parts_.insert(part);
  if (!is_lasting || losses.last.ok()) losses.last = cause;
  return false;
}

Status CodedChunk::Explain(const Losses& losses) const {
  if (losses.lasting > code().parity_parts) {
    return Status::Error(ErrorCode::kIoError,
                         "chunk {} cannot be decoded: {} of its {} parts are lost ({})", id_,
                         losses.lasting, code().parts(), losses.last.message());
  }
  return Status::Error(ErrorCode::kUnavailable, "fewer than {} parts of chunk {} are available: {}",
                       code().data_parts, id_, losses.last.message());
}

void CodedChunk::ReportBadParts() {
  if (purpose_ != Purpose::kRead) return;
  for (const uint32_t part : std::exchange(bad_parts_, {})) {
    calls_.RequestRepair(groups_.Of(part), StoredId(part));
  }
}

void CodedChunk::RequestRepairs() {
  for (uint32_t part = 0; part < code().parts(); ++part) bad_parts_.insert(part);
  ReportBadParts();
}

Result<ChunkManifestPtr> CodedChunk::AssembleManifest(
    const std::vector<Result<LayerReply>>& parts) const {
  const v1::ReadLayerResponse& first = parts.front()->response;
  const uint32_t size = first.chunk_size();
  if (!std::has_single_bit(size) || size < kMinChunkSize || size > kMaxChunkSize) {
    return Fail(ErrorCode::kIoError, "chunk {} has the invalid size {}", id_, size);
  }
  ChunkManifest manifest(id_, size, first.stamp());
  for (uint32_t part = 0; part < code().data_parts; ++part) {
    const v1::ReadLayerResponse& described = parts[part]->response;
    const auto rows =
        std::min(static_cast<uint32_t>(described.crcs_size()), code().CountRows(size));
    const std::vector<bool> present = UnpackBits(described.present(), rows);
    const std::vector<bool> zeros = UnpackBits(described.zeros(), rows);
    for (uint32_t row = 0; row < rows; ++row) {
      const uint32_t block = code().BlockAt(part, row);
      if (!present[row] || block >= size / kBlockSize) continue;
      manifest.Set(block, zeros[row] ? ChunkManifest::Block::kZeros : ChunkManifest::Block::kData,
                   described.crcs(static_cast<int>(row)));
    }
  }
  return std::make_shared<const ChunkManifest>(std::move(manifest));
}

// Without any parity part, all data parts must be there, and they know their own blocks.
Result<ChunkManifestPtr> CodedChunk::FindManifest(Duration patience, Losses& losses) {
  for (const uint32_t part : RankParts(code().data_parts, code().parts())) {
    Result<LayerReply> reply = calls_.Read(MakeRequest(PartAction::MANIFEST, part), patience);
    if (reply && !reply->response.absent()) {
      Result<ChunkManifest> manifest = ChunkManifest::Parse(id_, reply->payload.bytes());
      if (manifest) return std::make_shared<const ChunkManifest>(*std::move(manifest));
      reply = Fail(manifest.error());
    }
    Accept(part, reply, losses);
    if (losses.absent > 0 && ReplicationBugIs(ReplicationBug::kOnePartProvesAbsence))
      return nullptr;
  }
  std::vector<v1::ReadLayerRequest> requests;
  requests.reserve(code().data_parts);
  for (uint32_t part = 0; part < code().data_parts; ++part) {
    requests.push_back(MakeRequest(PartAction::DESCRIBE, part));
  }
  const std::vector<Result<LayerReply>> replies = calls_.ReadAll(requests, patience);
  uint32_t found = 0;
  for (uint32_t part = 0; part < code().data_parts; ++part) {
    found += Accept(part, replies[part], losses) ? 1 : 0;
  }
  if (found == code().data_parts) return AssembleManifest(replies);
  if (found > 0 || losses.has_corruption) return Fail(Explain(losses));
  bad_parts_.clear();  // Nothing shows that the layer has the chunk, so no part counts as missing.
  if (losses.absent > code().parity_parts) return nullptr;
  return Fail(Explain(losses));
}

Result<ChunkManifestPtr> CodedChunk::FetchManifest() {
  Losses losses;
  Result<ChunkManifestPtr> manifest = FindManifest(patience(), losses);
  if (!manifest && losses.lasting <= code().parity_parts && purpose_ == Purpose::kRead) {
    manifest = FindManifest(kLongLayerPatience, losses = {});
  }
  ReportBadParts();
  return manifest;
}

// A data part that has only zeros in these rows is known without being read.
CodedChunk::PartRows CodedChunk::FetchRows(const ChunkManifest& manifest, BlockRange rows,
                                           std::vector<uint32_t> order, Duration patience,
                                           Losses& losses) {
  PartRows known(code().parts());
  uint32_t missing = code().data_parts;
  std::erase_if(order, [&](uint32_t part) {
    if (part >= code().data_parts || manifest.DataRows(code(), part, rows).count() > 0)
      return false;
    known[part] = PadRows(rows, {}, {});
    --missing;
    return true;
  });
  for (auto next = order.begin(); missing > 0 && next != order.end();) {
    const auto first = next;
    std::vector<v1::ReadLayerRequest> requests;
    for (; requests.size() < missing && next != order.end(); ++next) {
      requests.push_back(
          MakeRequest(PartAction::READ, *next, manifest.DataRows(code(), *next, rows)));
    }
    std::vector<Result<LayerReply>> replies = calls_.ReadAll(requests, patience);
    for (size_t i = 0; i < replies.size(); ++i) {
      const uint32_t part = first[static_cast<ptrdiff_t>(i)];
      const BlockRange inner = manifest.DataRows(code(), part, rows);
      if (replies[i] &&
          !HasWritersCrcs(manifest, code(), part, inner.first, replies[i]->response)) {
        replies[i] = Fail(PartDiffers(StoredId(part)));
      }
      if (!Accept(part, replies[i], losses)) continue;
      known[part] = PadRows(rows, inner, replies[i]->payload);
      --missing;
    }
  }
  if (missing > 0) known.clear();
  return known;
}

// All data that is decoded is checked, so a parity part that is computed from it is right too.
bool CodedChunk::Compute(const ChunkManifest& manifest, BlockRange rows, const PartRows& known,
                         uint32_t part, std::span<std::byte> out) const {
  if (!known[part].empty() && part < code().data_parts) {
    std::ranges::copy(known[part].bytes(), out.begin());
    return true;
  }
  std::vector<ErasureCode::Source> sources;
  std::vector<ErasureCode::Target> targets = {{part, out}};
  std::vector<Payload> decoded;
  for (uint32_t each = 0; each < code().parts(); ++each) {
    if (!known[each].empty()) {
      sources.push_back({each, known[each].bytes()});
    } else if (each < code().data_parts && part >= code().data_parts) {
      targets.push_back({each, decoded.emplace_back(Payload::Allocate(out.size())).writable()});
    }
  }
  ErasureCode(code()).Compute(sources, targets);
  return std::ranges::all_of(targets, [&](const ErasureCode::Target& target) {
    return target.part >= code().data_parts ||
           manifest.Matches(code(), target.part, rows.first, target.bytes) ||
           ReplicationBugIs(ReplicationBug::kDecodesUnchecked);
  });
}

// NOLINTNEXTLINE(misc-no-recursion): each level halves the rows.
Status CodedChunk::Decode(const ChunkManifest& manifest, uint32_t part, uint32_t first_row,
                          std::span<std::byte> out) {
  const auto count = static_cast<uint32_t>(out.size() / kBlockSize);
  const BlockRange rows = manifest.DataRows(code(), part, {first_row, first_row + count});
  if (rows.count() < count) std::ranges::fill(out, std::byte{0});
  if (rows.count() == 0) return OkStatus();
  out = out.subspan(BytesOfRows(rows.first - first_row), BytesOfRows(rows.count()));

  const std::vector<uint32_t> order = RankParts(0, code().parts());
  Losses losses;
  PartRows known = FetchRows(manifest, rows, order, patience(), losses);
  if (known.empty() && losses.lasting <= code().parity_parts && purpose_ == Purpose::kRead) {
    known = FetchRows(manifest, rows, order, kLongLayerPatience, losses = {});
  }
  if (!known.empty() && Compute(manifest, rows, known, part, out)) return OkStatus();
  if (!known.empty()) {
    // A parity part is wrong although its own CRCs match. Each is left out in turn.
    for (uint32_t parity = code().data_parts; parity < code().parts(); ++parity) {
      std::vector<uint32_t> others = order;
      std::erase(others, parity);
      Losses ignored;
      known = FetchRows(manifest, rows, std::move(others), kLongLayerPatience, ignored);
      if (known.empty() || !Compute(manifest, rows, known, part, out)) continue;
      bad_parts_.insert(parity);
      return OkStatus();
    }
    return Status::Error(ErrorCode::kIoError, "the parity of chunk {} does not match its data",
                         id_);
  }
  // The parts may be corrupt in different rows.
  if (!losses.has_corruption || rows.count() == 1) return Explain(losses);
  const uint32_t half = rows.count() / 2;
  RETURN_IF_ERROR(Decode(manifest, part, rows.first, out.first(BytesOfRows(half))));
  return Decode(manifest, part, rows.first + half, out.subspan(BytesOfRows(half)));
}

Status CodedChunk::Read(const ChunkManifest& manifest, uint32_t first_block,
                        std::span<std::byte> out) {
  struct Cell {
    uint32_t part = 0;
    BlockRange rows;
    std::span<std::byte> out;
    std::optional<size_t> request;
  };
  std::vector<Cell> cells;
  std::vector<v1::ReadLayerRequest> requests;
  for (uint32_t block = first_block; !out.empty();) {
    const auto count = std::min(kCellBlocks - (block % kCellBlocks),
                                static_cast<uint32_t>(out.size() / kBlockSize));
    const uint32_t row = code().RowOfBlock(block);
    Cell& cell = cells.emplace_back(
        Cell{code().PartOfBlock(block), {row, row + count}, out.first(BytesOfRows(count)), {}});
    const bool has_data = manifest.DataRows(code(), cell.part, cell.rows).count() > 0;
    if (has_data && cell.part != avoided_ && !calls_.IsSilent(groups_.Of(cell.part))) {
      cell.request = requests.size();
      requests.push_back(MakeRequest(PartAction::READ, cell.part, cell.rows));
    }
    block += count;
    out = out.subspan(BytesOfRows(count));
  }

  std::vector<Result<LayerReply>> replies = calls_.ReadAll(requests, patience());
  Status status;
  for (auto cell = cells.begin(); cell != cells.end() && status.ok(); ++cell) {
    if (cell->request) {
      Result<LayerReply>& reply = replies[*cell->request];
      if (reply &&
          !HasWritersCrcs(manifest, code(), cell->part, cell->rows.first, reply->response)) {
        reply = Fail(PartDiffers(StoredId(cell->part)));
      }
      Losses ignored;
      if (Accept(cell->part, reply, ignored)) {
        std::ranges::copy(reply->payload.bytes(), cell->out.begin());
        continue;
      }
    }
    const std::optional<uint32_t> before = std::exchange(avoided_, cell->part);
    status = Decode(manifest, cell->part, cell->rows.first, cell->out);
    avoided_ = before;
  }
  ReportBadParts();
  return status;
}

}  // namespace cairn
