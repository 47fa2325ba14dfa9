// How much room a file takes, for st_blocks.
#pragma once

#include <cstdint>
#include <map>

#include "cairn/v1/common.pb.h"
#include "namespace/run_set.h"

namespace cairn::client {

// Of chunks, by index: how many blocks they hold.
using PresentBlocks = std::map<uint32_t, uint32_t>;

PresentBlocks PresentIn(const v1::FileMap& file);

// Of a file of `size` bytes with these chunks. One that `present` says nothing of is full up to the
// file's end.
uint64_t StoredBytes(const RunSet& runs, const PresentBlocks& present, uint32_t chunk_size,
                     uint64_t size);

}  // namespace cairn::client
