// What a token says about the layers of its file and about its era (decision 0049).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "cairn/v1/chunk.pb.h"
#include "chunkserver/store/chunk_store.h"
#include "common/ids.h"

namespace cairn {

struct FrozenLayer {
  InodeId id;
  uint64_t generation = 0;
  std::vector<FileCut> cuts;
  uint64_t shown_bytes = UINT64_MAX;  // of the file. The lengths of the bases above it count too.
  uint64_t first_chunk = 0;           // Earlier chunks were folded into the layer below.
};

// The default is a file that has only the chunks under its own number. Copies are cheap.
struct LayerAccess {
  uint64_t era = 0;
  uint64_t generation = 0;
  std::optional<InodeId> top;                             // as in TokenClaims
  std::shared_ptr<const std::vector<FrozenLayer>> bases;  // The highest comes first. Null: none.

  bool has_top() const { return top != InodeId(); }
  // Otherwise one chunk has all that a request needs.
  bool is_layered() const { return bases != nullptr || !has_top(); }
};

FrozenLayer FrozenLayerOf(const v1::BaseLayer& base);
LayerAccess LayerAccessOf(const v1::TokenClaims& claims);

// Makes a client's address name the chunk of the highest layer. The paths get only such addresses.
void AddressHighestLayer(const LayerAccess& access, v1::ChunkAddress& chunk);

// Returns the address of the same chunk in `layer`, without a token.
v1::ChunkAddress AddressIn(const FrozenLayer& layer, const v1::ChunkAddress& chunk);

}  // namespace cairn
