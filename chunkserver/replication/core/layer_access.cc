#include "chunkserver/replication/core/layer_access.h"

#include <algorithm>
#include <utility>

#include "chunkserver/replication/core/seeded_bug.h"
#include "chunkserver/replication/core/wire.h"

namespace cairn {

FrozenLayer FrozenLayerOf(const v1::BaseLayer& base) {
  FrozenLayer layer;
  layer.id = InodeId(base.id());
  layer.generation = base.generation();
  layer.first_chunk = base.first_chunk();
  if (base.has_end_chunk()) layer.end_chunk = base.end_chunk();
  layer.place = base.place();
  for (const v1::Cut& cut : base.cuts()) layer.cuts.push_back({cut.generation(), cut.length()});
  return layer;
}

LayerAccess LayerAccessOf(const v1::TokenClaims& claims) {
  LayerAccess access;
  access.era = claims.era();
  access.generation = claims.generation();
  access.issued_era = claims.issued_era();
  if (claims.has_layout()) access.layout = std::make_shared<const v1::Layout>(claims.layout());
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

Result<LayerAccess> SplitByGroup(const LayerAccess& access, const v1::ChunkAddress& chunk,
                                 ChunkLocator locate) {
  if (chunk.chunk_size() != access.layout->chunk_size()) {
    return Fail(ErrorCode::kStaleGeneration, "the file has chunks of {} bytes, not {}",
                access.layout->chunk_size(), chunk.chunk_size());
  }
  const auto is_here = [&](const ChunkGroups& groups) {
    return !groups.code().is_coded() && groups.Of(0) == PgId(chunk.group());
  };
  if (access.has_top()) {
    ASSIGN_OR_RETURN(const ChunkGroups top, locate(*access.layout));
    if (!is_here(top) && !ReplicationBugIs(ReplicationBug::kWritesInAnyGroup)) {
      return Fail(ErrorCode::kStaleGeneration, "the file is now written in pool {}",
                  access.layout->pool());
    }
  }
  LayerAccess split = access;
  if (access.bases == nullptr) return split;
  std::vector<FrozenLayer> own;
  std::vector<ForeignLayer> foreign;
  for (const FrozenLayer& base : *access.bases) {
    if (!base.Counts(chunk)) continue;
    ASSIGN_OR_RETURN(const ChunkGroups groups, locate(LayoutIn(base.place, *access.layout)));
    foreign.empty() && is_here(groups) ? own.push_back(base) : foreign.push_back({base, groups});
  }
  if (!foreign.empty() || (own.empty() && !access.has_top())) {
    split.foreign = std::make_shared<const std::vector<ForeignLayer>>(std::move(foreign));
  }
  split.bases = std::make_shared<const std::vector<FrozenLayer>>(std::move(own));
  return split;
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
