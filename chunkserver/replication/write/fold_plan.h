// Works out from the index what a fold or a prune does to one chunk (decision 0058).
#pragma once

#include <deque>

#include "cairn/v1/chunk.pb.h"
#include "chunkserver/replication/read/layer_view.h"

namespace cairn {

using FoldOrder = v1::FoldChunksRequest::Fold;

// One write to the lower chunk.
struct FoldPiece {
  enum class Kind {
    kCopy,
    kHoleIfZeros,  // The upper blocks have the CRC of zeros.
    kHole,
  };
  BlockRange blocks;
  Kind kind = Kind::kCopy;
};

// Loads the upper chunk, if the fold has one, and then the lower one.
Result<LayerView> LoadFoldedChunks(ChunkStore& store, const FoldOrder& fold);

// `both` comes from LoadFoldedChunks().
std::deque<FoldPiece> PlanFoldPieces(const LayerView& both, const FoldOrder& fold);
uint32_t CountAddedBlocks(const LayerView& both, const std::deque<FoldPiece>& pieces,
                          bool copies_on_write);
// Returns whether the upper chunk can become the lower one as it is.
bool CanLink(const LayerView& both);

// Returns the blocks of the lower chunk that no viewer shows, the longest run first.
Result<std::deque<FoldPiece>> PlanPrunePieces(ChunkStore& store, const FoldOrder& fold);

// The blocks of one chunk that take space. Holes over a lower layer are present, and take none.
class OccupiedBlocks {
 public:
  static Result<OccupiedBlocks> Load(ChunkStore& store, ChunkId id);
  uint32_t CountIn(BlockRange range) const;

 private:
  ChunkPresencePtr presence_;
  bool is_sparse_ = false;
};

}  // namespace cairn
