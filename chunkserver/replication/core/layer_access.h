// What a token says about the layers of its file and about its era (decision 0049).
#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "cairn/v1/chunk.pb.h"
#include "chunkserver/store/chunk_store.h"
#include "common/ids.h"
#include "rpc/pool_layout.h"

namespace cairn {

struct FrozenLayer {
  InodeId id;
  uint64_t generation = 0;
  std::vector<FileCut> cuts;
  uint64_t shown_bytes = UINT64_MAX;  // of the file. The lengths of the bases above it count too.
  uint64_t first_chunk = 0;           // Earlier chunks were folded into the layer below.
  uint64_t end_chunk = UINT64_MAX;
  v1::PoolPlace place{};  // Only if the token has a layout.

  bool Counts(const v1::ChunkAddress& chunk) const {
    return chunk.index() >= first_chunk && chunk.index() < end_chunk &&
           uint64_t{chunk.index()} * chunk.chunk_size() < shown_bytes;
  }
};

// A base that this request cannot read from its own group (decision 0071).
struct ForeignLayer {
  FrozenLayer layer;
  ChunkGroups groups;
};
struct ForeignChunks;  // read/layer_view.h

// The default is a file that has only the chunks under its own number. Copies are cheap.
struct LayerAccess {
  uint64_t era = 0;
  uint64_t generation = 0;
  std::optional<InodeId> top;                             // as in TokenClaims
  std::shared_ptr<const std::vector<FrozenLayer>> bases;  // The highest comes first. Null: none.
  uint64_t issued_era = UINT64_MAX;                       // as in TokenClaims
  std::shared_ptr<const v1::Layout> layout;               // likewise; it may be null
  // Stands for this one token, so that what other groups have said of its layers can be cached.
  uint64_t serial = 0;

  // The next two are about one request. These layers lie below `bases`, the highest first.
  std::shared_ptr<const std::vector<ForeignLayer>> foreign;
  std::shared_ptr<const ForeignChunks> fetched;

  bool needs_fetch() const { return foreign != nullptr && fetched == nullptr; }
  // Such a request needs no group, so any disk can serve it.
  bool is_all_foreign() const { return foreign != nullptr && !has_top() && bases->empty(); }
  bool has_top() const { return top != InodeId(); }
  // Otherwise one chunk has all that a request needs.
  bool is_layered() const { return bases != nullptr || !has_top(); }
};

FrozenLayer FrozenLayerOf(const v1::BaseLayer& base);
LayerAccess LayerAccessOf(const v1::TokenClaims& claims);

// Returns the access for a request to this chunk and group, in which only the leading layers that
// lie there remain bases. kStaleGeneration: the top lies in another group (rule E1).
// REQUIRES: `access` has a layout.
using ChunkLocator = absl::FunctionRef<Result<ChunkGroups>(const v1::Layout&)>;
Result<LayerAccess> SplitByGroup(const LayerAccess& access, const v1::ChunkAddress& chunk,
                                 ChunkLocator locate);

// Makes a client's address name the chunk of the highest layer. The paths get only such addresses.
void AddressHighestLayer(const LayerAccess& access, v1::ChunkAddress& chunk);

// Returns the address of the same chunk in `layer`, without a token.
v1::ChunkAddress AddressIn(const FrozenLayer& layer, const v1::ChunkAddress& chunk);

}  // namespace cairn
