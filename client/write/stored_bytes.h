// Computes how much space a file occupies, for st_blocks.
#pragma once

#include <cstdint>
#include <map>

#include "cairn/v1/common.pb.h"
#include "namespace/run_set.h"

namespace cairn::client {

// Maps a chunk's index to the number of blocks that it holds.
using PresentBlocks = std::map<uint32_t, uint32_t>;

PresentBlocks PresentIn(const v1::FileMap& file);

// Returns the space occupied by a file of `size` bytes with the chunks in `runs`. A chunk that is
// missing from `present` counts as full up to the end of the file.
uint64_t StoredBytes(const RunSet& runs, const PresentBlocks& present, uint32_t chunk_size,
                     uint64_t size);

}  // namespace cairn::client
