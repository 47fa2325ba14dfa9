#include "namespace/run_set.h"

#include <algorithm>

namespace cairn {

RunSet::RunSet(const ChunkRuns& runs) {
  for (const v1::ChunkRun& run : runs) AddRange(run.first(), EndOfRun(run));
}

void RunSet::AddRange(uint64_t first, uint64_t end) {
  AddRun(runs_, std::min(first, kMaxChunks), std::min(end, kMaxChunks));
}

std::optional<uint64_t> RunSet::FirstFrom(uint64_t index) const {
  const auto before = [index](const v1::ChunkRun& run) { return EndOfRun(run) <= index; };
  const auto run = std::partition_point(runs_.begin(), runs_.end(), before);
  if (run == runs_.end()) return std::nullopt;
  return std::max<uint64_t>(index, run->first());
}

std::vector<std::pair<uint64_t, uint64_t>> RunSet::runs() const {
  std::vector<std::pair<uint64_t, uint64_t>> ranges;
  ranges.reserve(static_cast<size_t>(runs_.size()));
  for (const v1::ChunkRun& run : runs_) ranges.emplace_back(run.first(), EndOfRun(run));
  return ranges;
}

}  // namespace cairn
