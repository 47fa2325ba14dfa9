#include "tests/simulation/snapshots/model_disks.h"

#include <algorithm>
#include <vector>

#include "rpc/pool_layout.h"

namespace cairn::testing {
namespace {

bool HasChunk(const ChunkRuns& runs, uint32_t index) {
  return std::ranges::any_of(runs, [index](const v1::ChunkRun& run) {
    return run.first() <= index && index < EndOfRun(run);
  });
}

InodeId TopOfToken(const v1::TokenClaims& token) {
  return InodeId(token.has_top() ? token.top() : token.inode());
}

template <typename Place>
bool MayBeSamePlace(const v1::PoolPlace& stored, const Place& named) {
  return stored.pool() == 0 || named.pool() == 0 || IsSamePlace(stored, named);
}

const v1::Layout& LayoutOfToken(const v1::TokenClaims& token, const v1::FileMap& file) {
  return token.has_layout() ? token.layout() : file.layout();
}

}  // namespace

void ModelDisks::Require(bool holds, const char* what) {
  if (!holds && violation.empty()) violation = what;
}

const ModelDisks::Chunk* ModelDisks::Find(const v1::BaseLayer& layer, uint32_t index) const {
  const auto chunk = chunks_.find({InodeId(layer.id()), index});
  if (chunk == chunks_.end() || !CountsForChunk(layer, index)) return nullptr;
  return MayBeSamePlace(chunk->second.place, layer.place()) ? &chunk->second : nullptr;
}

ModelDisks::Chunk& ModelDisks::OpenToChange(ChunkId id, const v1::Layout& layout) {
  Chunk& chunk = chunks_[id];
  Require(MayBeSamePlace(chunk.place, layout), "rule E1: a chunk is changed in another pool");
  if (chunk.place.pool() == 0) chunk.place = PlaceOf(layout);
  Require(!coded_pools.contains(chunk.place.pool()), "rule E1: a coded chunk is changed");
  return chunk;
}

ModelDisks::Chunk ModelDisks::AfterCuts(Chunk chunk, uint64_t generation, const Cuts& cuts) {
  for (const v1::Cut& cut : cuts) {
    if (cut.generation() <= chunk.stamp) continue;
    chunk.blocks.erase(chunk.blocks.lower_bound(cut.length()), chunk.blocks.end());
  }
  chunk.stamp = std::max(chunk.stamp, generation);
  return chunk;
}

bool ModelDisks::AddLayer(const v1::BaseLayer& layer, uint32_t index, Blocks& shown) const {
  const Chunk* chunk = Find(layer, index);
  if (chunk == nullptr) return true;
  if (chunk->stamp > layer.generation()) return false;
  const Chunk cut = AfterCuts(*chunk, layer.generation(), layer.cuts());
  for (const auto& [offset, value] : cut.blocks) {
    if (!layer.has_length() || offset < layer.length()) shown.emplace(offset, value);
  }
  return true;
}

std::optional<Blocks> ModelDisks::Read(const v1::TokenClaims& token, const v1::FileMap& file,
                                       uint64_t size) const {
  if (file.generation() > token.generation()) return std::nullopt;
  if (!token.bases().empty() && token.era() < era) return std::nullopt;
  std::vector<v1::BaseLayer> layers(1);
  layers[0].set_id(TopOfToken(token).value);
  layers[0].set_generation(file.generation());
  *layers[0].mutable_cuts() = file.cuts();
  layers.insert(layers.end(), token.bases().begin(), token.bases().end());
  for (v1::BaseLayer& layer : layers) {
    if (!layer.has_place()) *layer.mutable_place() = PlaceOf(LayoutOfToken(token, file));
  }
  const bool may_have_moved = token.bases().empty() && token.issued_era() < std::min(move_era, era);
  Blocks shown;
  for (uint32_t index = 0; index < EndOfRuns(file.runs()); ++index) {
    if (!HasChunk(file.runs(), index)) continue;
    if (may_have_moved && Find(layers[0], index) == nullptr) return std::nullopt;
    for (const v1::BaseLayer& layer : layers) {
      if (!AddLayer(layer, index, shown)) return std::nullopt;
    }
  }
  shown.erase(shown.lower_bound(size), shown.end());
  return shown;
}

bool ModelDisks::Write(const v1::TokenClaims& token, const v1::FileMap& file, uint64_t offset,
                       uint32_t value) {
  if (token.era() < era || TopOfToken(token) == InodeId()) return false;
  Chunk& chunk = OpenToChange({TopOfToken(token), static_cast<uint32_t>(offset / kModelChunkSize)},
                              LayoutOfToken(token, file));
  if (chunk.stamp > file.generation()) return false;
  chunk = AfterCuts(chunk, file.generation(), file.cuts());
  chunk.blocks[offset] = value;
  return true;
}

void ModelDisks::RecordAppend(const v1::TokenClaims& token, const v1::AppendRecord& record) {
  const auto index = static_cast<uint32_t>((record.size() - 1) / kModelChunkSize);
  chunks_.at({TopOfToken(token), index}).append = record;
}

v1::AppendRecord ModelDisks::AppendOf(ChunkId id) const {
  return chunks_.contains(id) ? chunks_.at(id).append : v1::AppendRecord();
}

void ModelDisks::Trim(InodeId layer, const ChunkRuns& runs, uint64_t generation, const Cuts& cuts,
                      const v1::Layout& layout) {
  for (auto at = chunks_.lower_bound({layer, 0});
       at != chunks_.end() && at->first.inode == layer;) {
    if (HasChunk(runs, at->first.index)) {
      at->second = AfterCuts(OpenToChange(at->first, layout), generation, cuts);
    }
    at = at->second.blocks.empty() ? chunks_.erase(at) : std::next(at);
  }
}

void ModelDisks::Remove(InodeId layer, const ChunkRuns& runs, const v1::Layout& layout) {
  std::erase_if(chunks_, [&](const auto& chunk) {
    return chunk.first.inode == layer && HasChunk(runs, chunk.first.index) &&
           MayBeSamePlace(chunk.second.place, layout);
  });
}

void ModelDisks::Fold(InodeId id, const v1::LayerRecord& lower, InodeId upper_id,
                      const v1::LayerRecord& upper, uint32_t index) {
  const auto source = chunks_.find({upper_id, index});
  if (!HasChunk(upper.runs(), index) || source == chunks_.end()) return;
  Require(MayBeSamePlace(source->second.place, lower.layout()), "rule E1: a fold crosses pools");
  const Blocks blocks = AfterCuts(source->second, upper.generation(), upper.cuts()).blocks;
  if (blocks.empty()) return;
  Chunk& target = OpenToChange({id, index}, lower.layout());
  target = AfterCuts(target, lower.generation(), lower.cuts());
  for (const auto& [offset, value] : blocks) target.blocks[offset] = value;
}

uint32_t ModelDisks::Prune(const v1::FoldChunksRequest::Fold& prune, bool only_count) {
  const uint32_t index = prune.chunk().index();
  const auto chunk = chunks_.find({InodeId(prune.chunk().inode()), index});
  if (chunk == chunks_.end()) return 0;
  Blocks shown;
  for (const v1::FoldChunksRequest::Viewer& viewer : prune.viewers()) {
    Blocks above;
    for (const v1::BaseLayer& layer : viewer.layers()) {
      Require(only_count || MayBeSamePlace(chunk->second.place, layer.place()),
              "rule E1: a prune crosses pools");
      AddLayer(layer, index, above);
    }
    for (const auto& [offset, value] : chunk->second.blocks) {
      const bool is_cut = viewer.has_length() && offset >= viewer.length();
      if (!is_cut && !above.contains(offset)) shown[offset] = value;
    }
  }
  const auto hidden = static_cast<uint32_t>(chunk->second.blocks.size() - shown.size());
  if (!only_count) OpenToChange(chunk->first, prune.layout()).blocks = shown;
  return hidden;
}

std::optional<size_t> ModelDisks::Move(const v1::MoveOrder& order) {
  const uint32_t index = order.index();
  Chunk moved{order.generation(), {}, {}, PlaceOf(order.layout())};
  bool exists = false;
  for (const v1::BaseLayer& source : order.sources()) {
    Require(AddLayer(source, index, moved.blocks), "rule E1: a source is of a later generation");
    const Chunk* chunk = Find(source, index);
    exists |= chunk != nullptr && std::ranges::none_of(source.cuts(), [&](const v1::Cut& cut) {
                return cut.generation() > chunk->stamp &&
                       cut.length() <= uint64_t{index} * kModelChunkSize;
              });
  }
  const ChunkId id{InodeId(order.layer()), index};
  if (const auto earlier = chunks_.find(id); earlier != chunks_.end()) {
    const Chunk& stored = earlier->second;
    Require(exists && stored.blocks == moved.blocks && stored.stamp == moved.stamp &&
                IsSamePlace(stored.place, moved.place),
            "rule E2: two attempts to move a chunk store other bytes");
  }
  if (!exists) return std::nullopt;
  return (chunks_[id] = moved).blocks.size();
}

size_t ModelDisks::CountBlocksIn(uint32_t pool) const {
  size_t count = 0;
  for (const auto& [id, chunk] : chunks_)
    count += chunk.place.pool() == pool ? chunk.blocks.size() : 0;
  return count;
}

size_t ModelDisks::CountBlocks() const {
  size_t count = 0;
  for (const auto& [id, chunk] : chunks_) count += chunk.blocks.size();
  return count;
}

}  // namespace cairn::testing
