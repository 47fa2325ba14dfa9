// Computes how much space a file occupies, for st_blocks.
#pragma once

#include <cstdint>
#include <map>

#include "cairn/v1/common.pb.h"
#include "common/ids.h"
#include "namespace/run_set.h"

namespace cairn::client {

// Maps a chunk's index to the number of blocks that it holds.
using PresentBlocks = std::map<uint32_t, uint32_t>;

// The answers to a chunk's writes arrive in any order, and each tells how many blocks it held then.
// Thread-compatible.
class NewestBlockCounts {
 public:
  // Notes an answer, and returns the newest count of its chunk. One without a version is the
  // newest.
  uint32_t Note(uint32_t index, ChunkVersion version, uint32_t blocks, uint64_t generation = 0);
  // These are for chunks that have no write in flight.
  void Forget(uint32_t index) { newest_.erase(index); }
  void ForgetAll() { newest_.clear(); }

 private:
  struct Count {
    ChunkVersion version;
    uint32_t blocks = 0;
    uint64_t generation = 0;
  };
  std::map<uint32_t, Count> newest_;
};

PresentBlocks PresentIn(const v1::FileMap& file);

// Returns the space occupied by a file of `size` bytes with the chunks in `runs`. A chunk that is
// missing from `present` counts as full up to the end of the file.
uint64_t StoredBytes(const RunSet& runs, const PresentBlocks& present, uint32_t chunk_size,
                     uint64_t size);

}  // namespace cairn::client
