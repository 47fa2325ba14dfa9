// Written runs: which chunks of a file hold bytes (rule C10). Sorted, disjoint, not adjacent. Pure.
#pragma once

#include <cstdint>

#include "cairn/v1/common.pb.h"
#include "common/status.h"
#include "namespace/limits.h"

namespace cairn {

// A file with more gaps than this is refused further ones: its inode must fit into an answer.
inline constexpr int kMaxRuns = 65536;

// kInvalidArgument: a run of no chunks; kFileTooBig: one that goes beyond the last chunk.
Status CheckRun(const v1::ChunkRun& run);

using ChunkRuns = google::protobuf::RepeatedPtrField<v1::ChunkRun>;

inline uint64_t EndOfRun(const v1::ChunkRun& run) { return uint64_t{run.first()} + run.count(); }
uint64_t CountChunks(const ChunkRuns& runs);

// Adds chunks [first, end). True if some of them were new.
// REQUIRES: first <= end <= kMaxChunks.
bool AddRun(ChunkRuns& runs, uint64_t first, uint64_t end);
// The same for many, in any order, at the cost of one pass over both.
bool AddRuns(ChunkRuns& runs, const ChunkRuns& more);
// Only chunks below `end` stay.
void CutRuns(ChunkRuns& runs, uint64_t end);
// Those of chunks from `first` on.
ChunkRuns RunsFrom(const ChunkRuns& runs, uint64_t first);
// One past the last chunk that holds bytes; 0 if none does.
uint64_t EndOfRuns(const ChunkRuns& runs);

// Returns the room that one copy of a file of this size takes, as st_blocks tells it.
uint64_t AllocatedBytes(const v1::FileMap& file, uint64_t size_bytes);
// Returns a map of an inline file that has only what AllocatedBytes needs.
v1::FileMap MapWithoutInlineData(const v1::FileMap& file);

}  // namespace cairn
