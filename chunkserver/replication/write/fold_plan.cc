#include "chunkserver/replication/write/fold_plan.h"

#include <algorithm>

#include "chunkserver/replication/core/chunk_difference.h"
#include "chunkserver/replication/core/wire.h"

namespace cairn {
namespace {

Result<LayerView> LoadAboveLower(ChunkStore& store, const v1::ChunkAddress& chunk,
                                 std::vector<FrozenLayer> layers) {
  FileState lower = FileOf(chunk);
  layers.push_back({InodeId(chunk.inode()), lower.generation, std::move(lower.cuts)});
  LayerAccess access;
  access.top = InodeId();
  access.bases = std::make_shared<const std::vector<FrozenLayer>>(std::move(layers));
  return LayerView::Load(store, chunk, access);
}

}  // namespace

Result<LayerView> LoadFoldedChunks(ChunkStore& store, const FoldOrder& fold) {
  std::vector<FrozenLayer> layers;
  if (fold.upper().id() != 0) layers.push_back(FrozenLayerOf(fold.upper()));
  return LoadAboveLower(store, fold.chunk(), std::move(layers));
}

std::deque<FoldPiece> PlanFoldPieces(const LayerView& both, const FoldOrder& fold) {
  const LayerChunk& lower = both.layers().back();
  // Zeros that have nothing to hide are no hole, and keep their space.
  const bool has_holes = fold.has_is_lowest() && (lower.presence->exists || !fold.is_lowest());
  std::deque<FoldPiece> pieces;
  for (const LayerRun& run : both.RunsOf(BlocksOf(0, lower.file.chunk_size))) {
    if (run.layer == nullptr || run.layer == &lower) continue;
    for (uint32_t block = run.blocks.first; block < run.blocks.end; ++block) {
      const auto kind = has_holes && run.layer->presence->MayBeZeros(block)
                            ? FoldPiece::Kind::kHoleIfZeros
                            : FoldPiece::Kind::kCopy;
      if (block == run.blocks.first || pieces.back().kind != kind ||
          pieces.back().blocks.count() == kMaxTransferBytes / kBlockSize) {
        pieces.push_back({{block, block}, kind});
      }
      ++pieces.back().blocks.end;
    }
  }
  return pieces;
}

uint32_t CountAddedBlocks(const LayerView& both, const std::deque<FoldPiece>& pieces,
                          bool copies_on_write) {
  const ChunkPresence& upper = *both.layers().front().presence;
  const ChunkPresence& lower = *both.layers().back().presence;
  const bool may_be_linked = lower.exists && lower.version == upper.version;
  uint32_t added = 0;
  for (const FoldPiece& piece : pieces) {
    if (piece.kind != FoldPiece::Kind::kCopy) continue;
    for (uint32_t block = piece.blocks.first; block < piece.blocks.end; ++block) {
      const bool may_fill_hole = lower.MayBeZeros(block) && !upper.MayBeZeros(block);
      if (copies_on_write || may_be_linked || may_fill_hole || !lower.Has(block)) ++added;
    }
  }
  return added;
}

// Equal versions show that an earlier attempt has linked the chunks here.
bool CanLink(const LayerView& both) {
  if (both.layers().size() != 2) return false;
  const LayerChunk& upper = both.layers().front();
  const ChunkPresence& lower = *both.layers().back().presence;
  // Another member may have missed a cut that this one has made.
  const uint64_t end = (uint64_t{upper.id.index} + 1) * upper.file.chunk_size;
  const auto cuts_chunk = [end](const FileCut& cut) { return cut.length < end; };
  return upper.presence->exists && std::ranges::none_of(upper.file.cuts, cuts_chunk) &&
         (!lower.exists || lower.version == upper.presence->version);
}

Result<std::deque<FoldPiece>> PlanPrunePieces(ChunkStore& store, const FoldOrder& fold) {
  const ChunkId id = IdOf(fold.chunk());
  const BlockRange all = BlocksOf(0, fold.chunk().chunk_size());
  ASSIGN_OR_RETURN(const ChunkPresencePtr lower, store.LoadPresence(id));
  std::deque<FoldPiece> pieces;
  if (!lower->exists) return pieces;
  std::vector<bool> hidden(all.end);
  for (uint32_t block = 0; block < all.end; ++block) hidden[block] = lower->Has(block);
  const uint64_t start = uint64_t{id.index} * fold.chunk().chunk_size();
  for (const v1::FoldChunksRequest::Viewer& viewer : fold.viewers()) {
    const uint64_t length = viewer.has_length() ? viewer.length() : UINT64_MAX;
    if (length <= start) continue;
    std::vector<FrozenLayer> above;
    for (const v1::BaseLayer& layer : viewer.layers()) above.push_back(FrozenLayerOf(layer));
    ASSIGN_OR_RETURN(const auto view, LoadAboveLower(store, fold.chunk(), std::move(above)));
    const auto shown_bytes = std::min<uint64_t>(length - start, fold.chunk().chunk_size());
    for (const LayerRun& run : view.RunsOf(BlocksOf(0, shown_bytes))) {
      if (run.layer != nullptr && run.layer->id != id) continue;
      std::fill_n(hidden.begin() + run.blocks.first, run.blocks.count(), false);
    }
  }
  for (const BlockRange run : PiecesOf(hidden, all.end)) {
    pieces.push_back({run, FoldPiece::Kind::kHole});
  }
  std::ranges::stable_sort(pieces, std::greater(),
                           [](auto& piece) { return piece.blocks.count(); });
  return pieces;
}

Result<OccupiedBlocks> OccupiedBlocks::Load(ChunkStore& store, ChunkId id) {
  OccupiedBlocks occupied;
  ASSIGN_OR_RETURN(occupied.presence_, store.LoadPresence(id));
  if (occupied.presence_->zero_rows.empty()) return occupied;
  ASSIGN_OR_RETURN(const std::optional<ChunkBlocks> blocks, store.Blocks(id));
  occupied.is_sparse_ = blocks && blocks->info.is_sparse;
  return occupied;
}

uint32_t OccupiedBlocks::CountIn(BlockRange range) const {
  uint32_t count = 0;
  for (uint32_t block = range.first; block < range.end; ++block) {
    if (presence_->Has(block) && !(is_sparse_ && presence_->MayBeZeros(block))) ++count;
  }
  return count;
}

}  // namespace cairn
