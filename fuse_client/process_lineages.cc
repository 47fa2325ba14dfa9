#include "fuse_client/process_lineages.h"

#include <algorithm>

namespace cairn::fuse {
namespace {

constexpr Duration kLineageLifetime = std::chrono::milliseconds(250);  // No id is reused so soon.
constexpr size_t kMaxCachedLineages = 4096;
constexpr size_t kMaxLineageLength = 1024;

}  // namespace

std::shared_ptr<const Lineage> ProcessLineages::FindCached(uint32_t thread) {
  const absl::MutexLock lock(&mu_);
  const auto known = lineages_.find(thread);
  const bool is_fresh =
      known != lineages_.end() && clock_.Now() - known->second->read < kLineageLifetime;
  return is_fresh ? known->second : nullptr;
}

// Nothing links a container to its `docker run`, so it counts for the ancestors of all such
// commands.
std::shared_ptr<const Lineage> ProcessLineages::FindContainerStarters() {
  constexpr uint32_t kCacheKey = UINT32_MAX;  // No thread has this id.
  if (auto cached = FindCached(kCacheKey)) return cached;
  const auto starters = std::make_shared<Lineage>();
  for (uint32_t at : ListContainerClients()) {
    while (at != 0 && std::ranges::count(starters->processes, at) == 0) {
      starters->processes.push_back(at);
      at = read_process_(at).value_or(ProcessIds()).parent;
    }
  }
  starters->read = clock_.Now();
  const absl::MutexLock lock(&mu_);
  return lineages_[kCacheKey] = starters;
}

std::shared_ptr<const Lineage> ProcessLineages::Find(uint32_t thread) {
  if (auto cached = FindCached(thread)) return cached;
  const auto lineage = std::make_shared<Lineage>();
  lineage->read = clock_.Now();
  std::vector<uint32_t>& processes = lineage->processes;
  for (uint32_t at = thread; at != 0 && processes.size() < kMaxLineageLength;) {
    if (const auto above = FindCached(at)) {
      processes.insert(processes.end(), above->processes.begin(), above->processes.end());
      lineage->reapers.insert(lineage->reapers.end(), above->reapers.begin(), above->reapers.end());
      lineage->is_complete = above->is_complete;
      if (above->starters != nullptr) lineage->starters = FindContainerStarters();
      break;
    }
    const std::optional<ProcessIds> ids = read_process_(at);
    if (!ids) break;
    if (processes.empty()) lineage->group = ids->group;
    if (processes.empty()) lineage->cgroup = ids->cgroup;
    processes.push_back(ids->process);
    if (ids->adopts_orphans || ids->process == 1) lineage->reapers.push_back(ids->process);
    if (ids->is_container_shim) lineage->starters = FindContainerStarters();
    at = ids->parent;
    lineage->is_complete = at == 0;
  }
  const absl::MutexLock lock(&mu_);
  if (lineages_.size() >= kMaxCachedLineages) lineages_.clear();
  return lineages_[thread] = lineage;
}

}  // namespace cairn::fuse
