// How the chunks that differ are shared out among the lanes of a backfill (decision 0041).
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include "chunkserver/replication/core/chunk_difference.h"
#include "chunkserver/replication/core/group_row.h"

namespace cairn {

inline constexpr size_t kMostChunksPerBatch = 32;

// What a lane takes at once: small chunks that travel in one call, or else one chunk.
struct CopyJob {
  std::vector<ChunkInfo> chunks;
  bool is_batch = false;
};

// A batch has only chunks that the member's listing lacks, in the order of `differing`, and is no
// larger than a piece.
std::vector<CopyJob> PlanCopyJobs(std::span<const ChunkInfo> differing, const ChunkListing& listing,
                                  uint32_t cluster_version);

// Returns the source of each lane, of which there are two to four. The first is the primary.
std::vector<ServerId> ChooseCopySources(const GroupRow& row, const std::vector<ServerId>& ailing,
                                        uint32_t cluster_version);

}  // namespace cairn
