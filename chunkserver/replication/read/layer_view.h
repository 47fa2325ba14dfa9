// One chunk of a layered file: which blocks each layer has on this disk, and which of them show
// (decision 0049). It knows nothing of other members, or of writes in flight.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "chunkserver/replication/core/block_range.h"
#include "chunkserver/replication/core/layer_access.h"
#include "chunkserver/store/chunk_store.h"

namespace cairn {

struct LayerChunk {
  ChunkId id;
  FileState file;
  bool is_frozen = false;
  ChunkPresencePtr presence;
  // Nothing of it shows from this offset on, by a length or by a cut that it has missed.
  uint32_t end = 0;
  // Set if it lies in other groups. Its `zero_rows` are then exact.
  std::optional<ChunkGroups> groups = std::nullopt;
  bool is_lost = false;  // Those groups cannot say which blocks it has.
};

// What one request has fetched of its foreign layers.
struct ForeignChunks {
  std::vector<LayerChunk> layers;
  struct Blocks {
    BlockRange range;
    ChunkRead read;  // What those layers show together.
  };
  std::vector<Blocks> blocks;
};

// Neighbouring blocks that come from one chunk.
struct LayerRun {
  const LayerChunk* layer = nullptr;  // Null: no layer shows them, so they are zeros.
  BlockRange blocks;
};

// What a read has found, and where to mend it if that is damage.
struct FoundBlocks {
  Result<ChunkRead> read;
  ChunkId damaged_chunk{};
  BlockRange damaged_blocks{};
};

// The view is of one moment for each layer. Thread-compatible.
class LayerView {
 public:
  // With kNever a call returns nothing where it would have to wait for the disk.
  enum class Wait { kNever, kForDisk };

  // `chunk` names the highest layer. kStaleGeneration: the top has a later stamp. kTokenRefused: a
  // base has one.
  static std::optional<Result<LayerView>> Load(ChunkStore& store, const v1::ChunkAddress& chunk,
                                               const LayerAccess& access, Wait wait);
  static Result<LayerView> Load(ChunkStore& store, const v1::ChunkAddress& chunk,
                                const LayerAccess& access) {
    return *Load(store, chunk, access, Wait::kForDisk);
  }

  // For layers that all lie in other groups. It fails as Load() does.
  static Result<LayerView> Of(std::vector<LayerChunk> layers, uint32_t chunk_size);

  // The highest comes first. Those that a length hides in the whole chunk are left out.
  const std::vector<LayerChunk>& layers() const { return layers_; }
  bool AnyExists() const;
  std::vector<LayerChunk> Absent() const;

  std::vector<LayerRun> RunsOf(BlockRange range) const;
  uint32_t CountShown() const;
  // Returns the shown blocks that only hide a lower layer, and take no space.
  std::vector<BlockRange> FindHoles(ChunkStore& store) const;
  // Returns a bit for each block of `range` that a base shows, or would without the top. It is
  // empty if there is none.
  std::string ShownByBases(BlockRange range) const;

  // Damage never falls through to a lower layer (rule S5). The version is the latest of all layers.
  std::optional<FoundBlocks> Read(ChunkStore& store, BlockRange range, Wait wait) const;

 private:
  Status Add(LayerChunk layer);

  std::vector<LayerChunk> layers_;
  std::shared_ptr<const ForeignChunks> fetched_;
  uint32_t block_count_ = 0;
};

// Returns the chunk of a base, without its presence. REQUIRES: the base counts for the chunk.
LayerChunk ChunkOfBase(const FrozenLayer& base, const v1::ChunkAddress& chunk);

// Returns the error for a caller whose knowledge of this layer is outdated.
Status OutdatedLayer(const LayerChunk& layer);

}  // namespace cairn
