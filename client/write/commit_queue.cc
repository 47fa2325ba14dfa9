#include "client/write/commit_queue.h"

#include <algorithm>
#include <utility>

namespace cairn::client {

void UncommittedWrites::Add(const UncommittedWrites& later) {
  end = std::max(end, later.end);
  runs.AddAll(later.runs);
  small.Add(later.small);
  charge += later.charge;
  for (const auto& [index, blocks] : later.present) present[index] = blocks;
  first_write = std::min(first_write, later.first_write);
  last_write = std::max(last_write, later.last_write);
}

void UncommittedWrites::CutAt(uint64_t length, uint32_t chunk_size) {
  end = std::max(std::min(end, length), small.end());
  const uint64_t chunks = (length + chunk_size - 1) / chunk_size;
  runs.CutAt(chunks);
  std::erase_if(present, [chunks](const auto& chunk) { return chunk.first >= chunks; });
}

void CommitQueue::CutAt(uint64_t length, uint32_t chunk_size) {
  for (UncommittedWrites& stage : stages_) stage.CutAt(length, chunk_size);
}

void CommitQueue::BeginCommit(const WriteBuffer& buffer) {
  committing_ = true;
  stages_[kInFlight] = std::exchange(stages_[kDeferred], {});
  UncommittedWrites newest = std::exchange(stages_[kNew], {});
  const uint64_t first_missing = buffer.LowestOlderThan(newest.last_write);
  if (first_missing < newest.end) {
    stages_[kDeferred].end = std::exchange(newest.end, first_missing);
    stages_[kDeferred].first_write = newest.first_write;
    stages_[kDeferred].last_write = newest.last_write;
  }
  stages_[kInFlight].Add(newest);
}

void CommitQueue::FinishCommit() {
  stages_[kInFlight] = {};
  committing_ = false;
}

void CommitQueue::RetryCommit() {
  stages_[kDeferred].Add(stages_[kInFlight]);
  FinishCommit();
}

uint64_t CommitQueue::oldest_waiting() const {
  return std::min(stages_[kDeferred].first_write, stages_[kNew].first_write);
}

uint64_t CommitQueue::oldest_write() const {
  return std::min(in_flight().first_write, oldest_waiting());
}

uint64_t CommitQueue::end() const {
  return std::max({stages_[kInFlight].end, stages_[kDeferred].end, stages_[kNew].end});
}

bool CommitQueue::HasChunks() const {
  return std::ranges::any_of(stages_, [](const auto& stage) { return !stage.runs.empty(); });
}

bool CommitQueue::HasChunk(uint64_t index) const {
  return std::ranges::any_of(stages_,
                             [&](const auto& stage) { return stage.runs.Contains(index); });
}

bool CommitQueue::HasSmallWrites() const {
  return std::ranges::any_of(stages_, [](const auto& stage) { return !stage.small.empty(); });
}

UncommittedWrites CommitQueue::Merged() const {
  UncommittedWrites merged;
  for (const UncommittedWrites& stage : stages_) merged.Add(stage);
  return merged;
}

}  // namespace cairn::client
