#include "chunkserver/replication/core/copy_plan.h"

#include <algorithm>
#include <optional>

#include "chunkserver/replication/core/copy_cost.h"

namespace cairn {
namespace {

constexpr size_t kFewestLanes = 2;
constexpr size_t kMostLanes = 4;

}  // namespace

std::vector<CopyJob> PlanCopyJobs(std::span<const ChunkInfo> differing, const ChunkListing& listing,
                                  uint32_t cluster_version) {
  std::vector<CopyJob> jobs;
  std::optional<size_t> batch;  // This job is being filled.
  uint32_t batch_blocks = 0;
  for (const ChunkInfo& info : differing) {
    if (cluster_version < kSharedBackfillClusterVersion || listing.contains(info.id) ||
        info.present_blocks > kBlocksPerBackfillPiece) {
      jobs.push_back({.chunks = {info}});
      continue;
    }
    if (!batch || jobs[*batch].chunks.size() == kMostChunksPerBatch ||
        batch_blocks + info.present_blocks > kBlocksPerBackfillPiece) {
      batch = jobs.size();
      batch_blocks = 0;
      jobs.push_back({.chunks = {}, .is_batch = true});
    }
    jobs[*batch].chunks.push_back(info);
    batch_blocks += info.present_blocks;
  }
  return jobs;
}

std::vector<ServerId> ChooseCopySources(const GroupRow& row, const std::vector<ServerId>& ailing,
                                        uint32_t cluster_version) {
  const ServerId primary = *row.primary();
  std::vector<ServerId> sources = {primary};
  for (const ServerId replica : row.Active(primary)) {
    const bool may_send = cluster_version >= kSharedBackfillClusterVersion &&
                          std::ranges::count(ailing, replica) == 0;
    if (may_send) sources.push_back(replica);
  }
  // A replica's lane waits for two more messages with each piece, so replicas get a second one.
  const std::vector<ServerId> replicas(sources.begin() + 1, sources.end());
  sources.insert(sources.end(), replicas.begin(), replicas.end());
  sources.resize(std::clamp(sources.size(), kFewestLanes, kMostLanes), primary);
  return sources;
}

}  // namespace cairn
