// Turns a client's write to a file with bases into one write to the top, which a member can carry
// out without looking at another layer (decision 0049).
#pragma once

#include "chunkserver/replication/group/pending_write.h"
#include "chunkserver/replication/read/layer_view.h"

namespace cairn {

struct LayeredWrite {
  Result<WriteCall> call;
  // Both are set if a block of a base could not be read.
  ChunkId damaged_chunk{};
  BlockRange damaged_blocks{};
};

// A partial block that only a base has is completed with that block's bytes. It may wait for the
// disk. REQUIRES: the view has a top, and was loaded in this turn of the top's chunk.
LayeredWrite WriteOverBases(ChunkStore& store, const LayerView& view, const WriteCall& call);

}  // namespace cairn
