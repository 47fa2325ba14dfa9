// The part of FileTruth that deals with layers. It follows machine/layers.
#include <algorithm>

#include "tests/simulation/chunks/file_truth.h"

namespace cairn::simulation::chunks {
namespace {

void AddBases(const SimulatedFile& file, size_t first, v1::TokenClaims& claims) {
  for (size_t depth = first; depth < file.layers.size(); ++depth) {
    *claims.add_bases() = file.layers[depth].AsBase();
  }
}

}  // namespace

v1::BaseLayer SimulatedLayer::AsBase() const {
  v1::BaseLayer base;
  base.set_id(id.value);
  base.set_generation(generation);
  base.mutable_cuts()->Add(cuts.begin(), cuts.end());
  if (length != kWholeLayer) base.set_length(length);
  return base;
}

v1::TokenClaims FileTruth::ClaimsOf(InodeId inode) const {
  const SimulatedFile& file = files_.at(inode);
  v1::TokenClaims claims;
  claims.set_inode(inode.value);
  claims.set_generation(file.generation);
  if (file.top != inode || !file.layers.empty()) claims.set_top(file.top.value);
  AddBases(file, 0, claims);
  return claims;
}

std::optional<v1::TokenClaims> FileTruth::ClaimsOfSnapshot(InodeId inode, size_t number) const {
  const SimulatedFile& file = files_.at(inode);
  const auto layer = std::ranges::find(file.layers, number, &SimulatedLayer::snapshot);
  if (layer == file.layers.end()) return std::nullopt;
  v1::TokenClaims claims;
  claims.set_inode(inode.value);
  claims.set_generation(file.generation);
  claims.set_top(0);
  AddBases(file, static_cast<size_t>(layer - file.layers.begin()), claims);
  claims.mutable_bases(0)->clear_length();
  return claims;
}

std::vector<ChunkId> FileTruth::StoredAs(ChunkId id) const {
  const SimulatedFile& file = files_.at(id.inode);
  std::vector<ChunkId> ids;
  if (file.top != InodeId()) ids.push_back({file.top, id.index});
  for (const SimulatedLayer& layer : file.layers) ids.push_back({layer.id, id.index});
  return ids;
}

FileTruth::Sectors FileTruth::SectorsOf(InodeId inode) const {
  return {sectors_.lower_bound({inode, 0}), sectors_.upper_bound({inode, UINT32_MAX})};
}

v1::ChunkUse FileTruth::UseOfFrozen(ChunkId id) const {
  const std::vector<SimulatedLayer>& layers = files_.at(FileOfLayer(id.inode)).layers;
  const auto layer = std::ranges::find(layers, id.inode, &SimulatedLayer::id);
  v1::ChunkUse use;
  use.set_unlinked(folded_.contains(id.inode));
  use.set_file_exists(use.unlinked() || layer != layers.end());
  if (layer == layers.end()) return use;
  use.set_listed(layer->runs.contains(id.index));
  use.set_generation(layer->generation);
  use.set_may_lie_below(use.listed() && layer + 1 != layers.end());
  return use;
}

bool FileTruth::IsHalfDone(InodeId layer) const {
  const auto has_cuts = [&](const auto& each) { return each.id == layer && !each.cuts.empty(); };
  return folded_.contains(layer) ||
         std::ranges::any_of(files_.at(FileOfLayer(layer)).layers, has_cuts);
}

void FileTruth::PrepareWrite(InodeId inode) {
  SimulatedFile& file = files_.at(inode);
  if (file.top != InodeId()) return;
  file.top = InodeId(inode.value + ++last_layer_ * kLayerStep);
  ++file.generation;
  world_.trace.Line([&] { return fmt::format("file {} has the top {}", inode, file.top); });
}

void FileTruth::Freeze(InodeId inode) {
  files_.at(inode).synced_appends.clear();  // Its writers have committed them.
  SimulatedFile& file = files_.at(inode);
  if (file.top == InodeId()) return;
  world_.trace.Line([&] { return fmt::format("layer {} is frozen", file.top); });
  file.layers.insert(file.layers.begin(), {file.top, file.generation, file.cuts, file.runs});
  file.top = InodeId();
  // An old token would name the layer as the top, and go by the cuts of the request.
  if (!file.cuts.empty()) ++file.generation;
  file.cuts.clear();
}

void FileTruth::BeginFold(InodeId inode, size_t depth) {
  SimulatedFile& file = files_.at(inode);
  SimulatedLayer& layer = file.layers[depth];
  const uint64_t above = depth == 0 ? file.generation : file.layers[depth - 1].generation;
  layer.generation = std::max(above, layer.generation + 1);
  world_.trace.Line([&] { return fmt::format("a fold into layer {} begins", layer.id); });
  if (layer.length == kWholeLayer) return;
  layer.cuts.emplace_back().set_generation(layer.generation);
  layer.cuts.back().set_length(layer.length);
  std::erase_if(layer.runs,
                [&](uint32_t index) { return uint64_t{index} * kChunkBytes >= layer.length; });
  if (depth + 1 < file.layers.size()) {
    file.layers[depth + 1].length = std::min(file.layers[depth + 1].length, layer.length);
  }
  layer.length = kWholeLayer;
}

void FileTruth::EndFold(InodeId inode, size_t depth) {
  std::vector<SimulatedLayer>& layers = files_.at(inode).layers;
  const auto upper = layers.begin() + static_cast<int>(depth) - 1;
  world_.trace.Line([&] { return fmt::format("layer {} is folded", upper->id); });
  layers[depth].runs = upper->runs;
  layers[depth].length = upper->length;
  layers[depth].snapshot = upper->snapshot;
  folded_.insert(upper->id);
  layers.erase(upper);
}

void FileTruth::Thaw(InodeId inode) {
  SimulatedFile& file = files_.at(inode);
  file.top = file.layers.front().id;
  file.generation = std::max(file.generation, file.layers.front().generation);
  file.layers.erase(file.layers.begin());
  world_.trace.Line([&] { return fmt::format("layer {} is the top again", file.top); });
}

}  // namespace cairn::simulation::chunks
