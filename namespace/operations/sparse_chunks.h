// How much of a file takes room: chunks that hold another number of blocks than the file's size
// makes one expect are listed in FileMap.sparse. It is for st_blocks alone, no byte depends on it.
// Pure.
#pragma once

#include <cstdint>

#include "cairn/v1/metadata.pb.h"
#include "cairn/v1/records.pb.h"

namespace cairn {

// Of one file: chunks that find no place count as full.
inline constexpr int kMaxSparseChunks = 4096;

// How many blocks of chunk `index` lie inside a file of `size_bytes`.
uint32_t BlocksInside(uint32_t index, uint64_t size_bytes, uint32_t chunk_size);
// Returns how many blocks of chunk `index` count for st_blocks.
uint32_t CountedBlocks(const v1::FileMap& file, uint32_t index, uint64_t size_bytes);

// The file was cut to `size_bytes`: what lay behind takes no room any more.
void CutSparse(uint64_t size_bytes, v1::FileMap& file);
// The file became longer, and what lies between was not written.
void GrowSparse(uint64_t before_bytes, uint64_t now_bytes, v1::FileMap& file);
// Takes in what chunkservers said of the chunks that a commit tells of, in a file of `size_bytes`;
// of one that nothing was said about all was written. Only bytes below `limit_bytes` still count.
// True: that changed something.
bool TakePresent(const v1::CommitWriteRequest& request, uint64_t limit_bytes, uint64_t size_bytes,
                 v1::FileMap& file);

// Room is taken behind the end of a file of `size_bytes`: it was given there on purpose.
bool HoldsBeyond(const v1::FileMap& file, uint64_t size_bytes);

}  // namespace cairn
