#include "chunkserver/store/group_usage.h"

namespace cairn {

void GroupUsages::AddSums(PgId group, const SumRow& sums) {
  if (sums.chunks == 0) return;
  absl::MutexLock lock(&mu_);
  GroupUsage& usage = groups_[group];
  usage.chunks += sums.chunks;
  usage.blocks += sums.blocks;
  usage.sum += sums.version_sum;
}

void GroupUsages::Replace(ChunkId id, const std::optional<ChunkRow>& before,
                          const std::optional<ChunkRow>& now) {
  absl::MutexLock lock(&mu_);
  if (now) {
    GroupUsage& usage = groups_[now->group];
    ++usage.chunks;
    usage.blocks += now->present_blocks;
    usage.sum += SumsOfChunk(id, *now).version_sum;
  }
  if (!before) return;
  GroupUsage& usage = groups_[before->group];
  --usage.chunks;
  usage.blocks -= before->present_blocks;
  usage.sum -= SumsOfChunk(id, *before).version_sum;
  if (usage.chunks == 0) groups_.erase(before->group);
}

GroupUsage GroupUsages::Of(PgId group) const {
  absl::MutexLock lock(&mu_);
  const auto found = groups_.find(group);
  return found == groups_.end() ? GroupUsage() : found->second;
}

std::vector<PgId> GroupUsages::Groups() const {
  absl::MutexLock lock(&mu_);
  std::vector<PgId> groups;
  groups.reserve(groups_.size());
  for (const auto& [group, usage] : groups_) groups.push_back(group);
  return groups;
}

}  // namespace cairn
