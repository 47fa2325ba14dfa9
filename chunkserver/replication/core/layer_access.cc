#include "chunkserver/replication/core/layer_access.h"

#include <algorithm>
#include <utility>

#include "chunkserver/replication/core/wire.h"

namespace cairn {

FrozenLayer FrozenLayerOf(const v1::BaseLayer& base) {
  FrozenLayer layer;
  layer.id = InodeId(base.id());
  layer.generation = base.generation();
  layer.first_chunk = base.first_chunk();
  for (const v1::Cut& cut : base.cuts()) layer.cuts.push_back({cut.generation(), cut.length()});
  return layer;
}

LayerAccess LayerAccessOf(const v1::TokenClaims& claims) {
  LayerAccess access;
  access.era = claims.era();
  access.generation = claims.generation();
  if (claims.has_top()) access.top = InodeId(claims.top());
  if (claims.bases().empty()) return access;
  std::vector<FrozenLayer> bases;
  uint64_t shown_bytes = UINT64_MAX;
  for (const v1::BaseLayer& base : claims.bases()) {
    if (base.has_length()) shown_bytes = std::min(shown_bytes, base.length());
    bases.push_back(FrozenLayerOf(base));
    bases.back().shown_bytes = shown_bytes;
  }
  access.bases = std::make_shared<const std::vector<FrozenLayer>>(std::move(bases));
  return access;
}

void AddressHighestLayer(const LayerAccess& access, v1::ChunkAddress& chunk) {
  if (!access.top.has_value()) return;
  if (access.has_top()) {
    chunk.set_inode(access.top->value);
  } else if (access.bases != nullptr) {
    for (const FrozenLayer& base : *access.bases) {
      chunk.set_inode(base.id.value);
      if (base.first_chunk <= chunk.index()) break;
    }
  }
}

v1::ChunkAddress AddressIn(const FrozenLayer& layer, const v1::ChunkAddress& chunk) {
  v1::ChunkAddress address = AddressOf({chunk.chunk_size(), layer.generation, layer.cuts});
  address.set_inode(layer.id.value);
  address.set_index(chunk.index());
  address.set_group(chunk.group());
  address.set_epoch(chunk.epoch());
  return address;
}

}  // namespace cairn
