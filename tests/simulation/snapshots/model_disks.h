// What the chunkservers do with layers, reduced to a few numbered blocks in each chunk. The real
// ones are simulated in ../chunks.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "cairn/v1/chunk.pb.h"
#include "cairn/v1/snapshot_records.pb.h"
#include "common/ids.h"
#include "namespace/runs.h"

namespace cairn::testing {

using Cuts = google::protobuf::RepeatedPtrField<v1::Cut>;
// The value of each block that is not zeros, by its offset in the file.
using Blocks = std::map<uint64_t, uint32_t>;

inline constexpr uint32_t kModelChunkSize = kMinChunkSize;

// A chunk is found only in its own pool. A layout without a pool stands for any.
class ModelDisks {
 public:
  // Returns nothing if the token is refused. `file` is what the reader knows.
  std::optional<Blocks> Read(const v1::TokenClaims& token, const v1::FileMap& file,
                             uint64_t size) const;
  bool Write(const v1::TokenClaims& token, const v1::FileMap& file, uint64_t offset,
             uint32_t value);
  // REQUIRES: the append has just been written with this token.
  void RecordAppend(const v1::TokenClaims& token, const v1::AppendRecord& record);
  v1::AppendRecord AppendOf(ChunkId id) const;

  void Trim(InodeId layer, const ChunkRuns& runs, uint64_t generation, const Cuts& cuts,
            const v1::Layout& layout = {});
  void Remove(InodeId layer, const ChunkRuns& runs, const v1::Layout& layout = {});
  // Copies one chunk.
  void Fold(InodeId id, const v1::LayerRecord& lower, InodeId upper_id,
            const v1::LayerRecord& upper, uint32_t index);
  // Frees the blocks of one chunk that no viewer shows, and returns their number.
  uint32_t Prune(const v1::FoldChunksRequest::Fold& prune, bool only_count);
  // Returns the number of blocks that it has stored, or nothing if no source has the chunk.
  std::optional<size_t> Move(const v1::MoveOrder& order);

  size_t CountBlocks() const;
  size_t CountBlocksIn(uint32_t pool) const;
  size_t CountChunks() const { return chunks_.size(); }

  uint64_t era = 0;  // All disks have heard of it.
  uint64_t move_era = 0;
  std::set<uint32_t> coded_pools;
  std::string violation;  // The first order that breaks a rule of moves.

 private:
  struct Chunk {
    uint64_t stamp = 0;
    Blocks blocks;
    v1::AppendRecord append{};
    v1::PoolPlace place{};
  };
  static Chunk AfterCuts(Chunk chunk, uint64_t generation, const Cuts& cuts);
  const Chunk* Find(const v1::BaseLayer& layer, uint32_t index) const;
  // Creates the chunk if there is none.
  Chunk& OpenToChange(ChunkId id, const v1::Layout& layout);
  void Require(bool holds, const char* what);
  // Adds the blocks that `shown` lacks. Returns false if the chunk is of a later generation.
  bool AddLayer(const v1::BaseLayer& layer, uint32_t index, Blocks& shown) const;

  std::map<ChunkId, Chunk> chunks_;
};

}  // namespace cairn::testing
