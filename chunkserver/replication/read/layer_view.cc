#include "chunkserver/replication/read/layer_view.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <utility>

#include "chunkserver/replication/core/chunk_difference.h"
#include "chunkserver/replication/core/seeded_bug.h"
#include "chunkserver/replication/core/trimmed_write.h"
#include "chunkserver/replication/core/wire.h"
#include "common/crc32c.h"

namespace cairn {
namespace {

// Returns a bit for each block of the row that lies in front of the block `end`.
uint64_t BitsBefore(uint32_t end, uint32_t row) {
  const uint32_t first = row * kBlocksPerRow;
  if (end <= first) return 0;
  return end - first >= kBlocksPerRow ? UINT64_MAX : (uint64_t{1} << (end - first)) - 1;
}

uint64_t ShownBits(const LayerChunk& layer, uint32_t row) {
  const std::vector<uint64_t>& rows = layer.presence->rows;
  return row < rows.size() ? rows[row] & BitsBefore(BlocksOf(0, layer.end).end, row) : 0;
}

// A truncation may have uncovered other blocks since the fetch.
Result<ChunkRead> SliceFetched(const ForeignChunks& fetched, BlockRange run) {
  for (const ForeignChunks::Blocks& blocks : fetched.blocks) {
    if (run.first < blocks.range.first || run.end > blocks.range.end) continue;
    const uint32_t skipped = run.first - blocks.range.first;
    ChunkRead slice;
    slice.data =
        blocks.read.data.Slice(size_t{skipped} * kBlockSize, size_t{run.count()} * kBlockSize);
    const auto crcs = std::span(blocks.read.crcs).subspan(skipped, run.count());
    slice.crcs.assign(crcs.begin(), crcs.end());
    return slice;
  }
  return Fail(ErrorCode::kUnavailable, "the chunk has changed while its lower layers were read");
}

std::optional<Result<ChunkRead>> ReadRun(ChunkStore& store, const LayerRun& run,
                                         LayerView::Wait wait) {
  const LayerChunk& layer = *run.layer;
  const uint32_t offset = run.blocks.first * kBlockSize;
  const uint32_t length = run.blocks.count() * kBlockSize;
  Result<ChunkRead> read = ChunkRead();
  if (wait == LayerView::Wait::kForDisk) {
    read = store.Read(layer.id, layer.file, offset, length);
  } else if (auto cached = store.ReadCached(layer.id, layer.file, offset, length)) {
    read = *std::move(cached);
  } else {
    return std::nullopt;
  }
  // A trim or a removal has come since the view was loaded.
  if (read ? read->absent : read.error().code() == ErrorCode::kStaleGeneration) {
    read = Fail(OutdatedLayer(layer));
  } else if (read && layer.end < offset + length) {
    const std::span<std::byte> last = read->data.writable().last(kBlockSize);
    std::ranges::fill(last.subspan(layer.end % kBlockSize), std::byte{0});
    read->crcs.back() = Crc32c(last);
  }
  return read;
}

}  // namespace

LayerChunk ChunkOfBase(const FrozenLayer& base, const v1::ChunkAddress& chunk) {
  const uint32_t size = chunk.chunk_size();
  const uint64_t start = uint64_t{chunk.index()} * size;
  const auto end = static_cast<uint32_t>(std::min<uint64_t>(base.shown_bytes - start, size));
  return {{base.id, chunk.index()}, {size, base.generation, base.cuts}, true, nullptr, end};
}

Status OutdatedLayer(const LayerChunk& layer) {
  return Status::Error(layer.is_frozen ? ErrorCode::kTokenRefused : ErrorCode::kStaleGeneration,
                       "chunk {} was truncated after generation {}", layer.id,
                       layer.file.generation);
}

Status LayerView::Add(LayerChunk layer) {
  const ChunkPresence& presence = *layer.presence;
  if (presence.exists) {
    if (presence.chunk_size != layer.file.chunk_size) {
      return Status::Error(ErrorCode::kInvalidArgument, "chunk {} has size {}, not {}", layer.id,
                           presence.chunk_size, layer.file.chunk_size);
    }
    if (presence.stamp > layer.file.generation) return OutdatedLayer(layer);
    const uint64_t cut = EndAfterTrim(layer.file, layer.id, presence.stamp);
    layer.end = std::min(layer.end, static_cast<uint32_t>(cut));
  }
  layers_.push_back(std::move(layer));
  return OkStatus();
}

std::optional<Result<LayerView>> LayerView::Load(ChunkStore& store, const v1::ChunkAddress& chunk,
                                                 const LayerAccess& access, Wait wait) {
  const uint32_t size = chunk.chunk_size();
  LayerView view;
  view.block_count_ = size / kBlockSize;
  const size_t bases = access.bases == nullptr ? 0 : access.bases->size();
  view.layers_.reserve(bases + 1);
  for (size_t depth = access.has_top() ? 0 : 1; depth <= bases; ++depth) {
    LayerChunk layer;
    if (depth == 0) {
      layer = {IdOf(chunk), FileOf(chunk), false, nullptr, size};
    } else {
      const FrozenLayer& base = (*access.bases)[depth - 1];
      if (!base.Counts(chunk)) continue;
      layer = ChunkOfBase(base, chunk);
    }
    Result<ChunkPresencePtr> presence =
        wait == Wait::kNever ? store.GetPresence(layer.id) : store.LoadPresence(layer.id);
    if (!presence.has_value()) return Result<LayerView>(Fail(presence.error()));
    if (*presence == nullptr) return std::nullopt;
    layer.presence = *std::move(presence);
    if (Status added = view.Add(std::move(layer)); !added.ok()) {
      return Result<LayerView>(Fail(std::move(added)));
    }
  }
  view.fetched_ = access.fetched;
  if (view.fetched_ != nullptr) {
    view.layers_.insert(view.layers_.end(), view.fetched_->layers.begin(),
                        view.fetched_->layers.end());
  }
  return Result<LayerView>(std::move(view));
}

Result<LayerView> LayerView::Of(std::vector<LayerChunk> layers, uint32_t chunk_size) {
  LayerView view;
  view.block_count_ = chunk_size / kBlockSize;
  for (LayerChunk& layer : layers) RETURN_IF_ERROR(view.Add(std::move(layer)));
  return view;
}

bool LayerView::AnyExists() const {
  return std::ranges::any_of(layers_, [](const LayerChunk& each) { return each.presence->exists; });
}

std::vector<LayerChunk> LayerView::Absent() const {
  std::vector<LayerChunk> absent;
  for (const LayerChunk& layer : layers_) {
    if (!layer.presence->exists) absent.push_back(layer);
  }
  return absent;
}

std::vector<LayerRun> LayerView::RunsOf(BlockRange range) const {
  std::vector<LayerRun> runs;
  for (uint32_t block = range.first; block < range.end;) {
    const uint32_t row = block / kBlocksPerRow;
    std::array<const LayerChunk*, kBlocksPerRow> owners{};
    uint64_t open = BitsBefore(range.end, row) & ~BitsBefore(block, row);
    for (auto layer = layers_.begin(); layer != layers_.end() && open != 0; ++layer) {
      uint64_t bits = ShownBits(*layer, row) & open;
      open &= ~bits;
      for (; bits != 0; bits &= bits - 1) {
        owners[static_cast<size_t>(std::countr_zero(bits))] = &*layer;
      }
    }
    for (; block < range.end && block / kBlocksPerRow == row; ++block) {
      const LayerChunk* owner = owners[block % kBlocksPerRow];
      if (runs.empty() || runs.back().layer != owner) runs.push_back({owner, {block, block}});
      ++runs.back().blocks.end;
    }
  }
  return runs;
}

uint32_t LayerView::CountShown() const {
  uint32_t count = 0;
  for (uint32_t row = 0; row < block_count_ / kBlocksPerRow; ++row) {
    uint64_t bits = 0;
    for (const LayerChunk& layer : layers_) bits |= ShownBits(layer, row);
    count += static_cast<uint32_t>(std::popcount(bits));
  }
  return count;
}

std::vector<BlockRange> LayerView::FindHoles(ChunkStore& store) const {
  std::vector<BlockRange> holes;
  for (auto layer = layers_.begin(); layer != layers_.end(); ++layer) {
    const std::vector<uint64_t>& zeros = layer->presence->zero_rows;
    if (zeros.empty() || layer + 1 == layers_.end()) continue;
    std::vector<bool> candidates(zeros.size() * kBlocksPerRow);
    for (uint32_t row = 0; row < zeros.size(); ++row) {
      uint64_t above = 0;
      uint64_t below = 0;
      for (auto other = layers_.begin(); other != layers_.end(); ++other) {
        if (other != layer) (other < layer ? above : below) |= ShownBits(*other, row);
      }
      for (uint64_t bits = zeros[row] & ShownBits(*layer, row) & below & ~above; bits != 0;
           bits &= bits - 1) {
        candidates[size_t{row} * kBlocksPerRow + static_cast<size_t>(std::countr_zero(bits))] =
            true;
      }
    }
    for (const BlockRange run : PiecesOf(candidates, block_count_)) {
      if (layer->groups || store.IsHole(layer->id, run.first, run.count())) holes.push_back(run);
    }
  }
  return holes;
}

std::string LayerView::ShownByBases(BlockRange range) const {
  std::vector<bool> shown(range.count());
  uint64_t bits = 0;
  bool any = false;
  for (uint32_t block = range.first; block < range.end; ++block) {
    if (block == range.first || block % kBlocksPerRow == 0) {
      bits = 0;
      for (const LayerChunk& layer : layers_) {
        if (layer.is_frozen) bits |= ShownBits(layer, block / kBlocksPerRow);
      }
    }
    if ((bits >> block % kBlocksPerRow & 1) != 0) any = shown[block - range.first] = true;
  }
  return any ? PackBits(shown) : std::string();
}

std::optional<FoundBlocks> LayerView::Read(ChunkStore& store, BlockRange range, Wait wait) const {
  static const uint32_t zero_crc = Crc32c(std::array<std::byte, kBlockSize>{});
  ChunkRead all;
  all.absent = !AnyExists();
  if (all.absent) return FoundBlocks{std::move(all)};
  for (const LayerChunk& layer : layers_) {
    all.version = std::max(all.version, layer.presence->version);
  }
  const std::vector<LayerRun> runs = RunsOf(range);
  const bool is_one_read = runs.size() == 1 && runs.front().layer != nullptr;
  if (!is_one_read) all.data = Payload::Allocate(size_t{range.count()} * kBlockSize);
  all.crcs.reserve(range.count());
  for (const LayerRun& run : runs) {
    const size_t at = size_t{run.blocks.first - range.first} * kBlockSize;
    if (run.layer == nullptr) {
      std::memset(all.data.writable().data() + at, 0, size_t{run.blocks.count()} * kBlockSize);
      all.crcs.insert(all.crcs.end(), run.blocks.count(), zero_crc);
      continue;
    }
    std::optional<Result<ChunkRead>> read =
        run.layer->groups ? SliceFetched(*fetched_, run.blocks) : ReadRun(store, run, wait);
    if (!read.has_value()) return std::nullopt;
    if (!read->has_value() && ReplicationBugIs(ReplicationBug::kDamageFallsThrough)) {
      LayerView rest = *this;
      rest.layers_.erase(rest.layers_.begin() + (run.layer - layers_.data()));
      if (rest.AnyExists()) return rest.Read(store, range, wait);
    }
    if (!read->has_value()) return FoundBlocks{*std::move(read), run.layer->id, run.blocks};
    ChunkRead& piece = **read;
    all.version = std::max(all.version, piece.version);
    all.crcs.insert(all.crcs.end(), piece.crcs.begin(), piece.crcs.end());
    if (is_one_read) {
      all.data = std::move(piece.data);
    } else {
      std::memcpy(all.data.writable().data() + at, piece.data.bytes().data(), piece.data.size());
    }
  }
  return FoundBlocks{std::move(all)};
}

}  // namespace cairn
