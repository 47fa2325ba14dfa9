#include "metaserver/leader/moves/move_progress.h"

#include <algorithm>

namespace cairn {

std::optional<uint64_t> MoveProgress::FindFrom(uint64_t index) const {
  const auto run = std::ranges::partition_point(
      runs_, [&](const v1::ChunkRun& each) { return EndOfRun(each) <= index; });
  if (run == runs_.end()) return std::nullopt;
  return std::max<uint64_t>(index, run->first());
}

std::optional<uint64_t> MoveProgress::FindNext() {
  for (next_ = std::max(next_, frontier_);; ++next_) {
    const std::optional<uint64_t> index = FindFrom(next_);
    if (!index) return std::nullopt;
    next_ = *index;
    if (!sent_.contains(next_) && !done_.contains(next_)) return next_;
  }
}

void MoveProgress::NoteFailed(uint64_t index) {
  if (sent_.erase(index) > 0) next_ = std::min(next_, index);
}

void MoveProgress::NoteDone(uint64_t index, std::optional<uint64_t> size_bytes) {
  if (sent_.erase(index) == 0) return;
  done_[index] = size_bytes;
  while (!done_.empty() && done_.begin()->first == FindFrom(frontier_)) {
    const auto [first, size] = *done_.begin();
    done_.erase(done_.begin());
    frontier_ = first + 1;
    if (size) AddRun(held_, first, frontier_);
    size_bytes_ += size.value_or(0);
  }
}

v1::LayerCommand::Step MoveProgress::TakeStep() {
  v1::LayerCommand::Step step;
  step.set_kind(is_complete() ? v1::LayerCommand::END_MOVE : v1::LayerCommand::ADVANCE_MOVE);
  step.set_version(std::exchange(cursor_, frontier_));
  step.set_cursor(frontier_);
  step.mutable_runs()->Swap(&held_);
  step.set_size_bytes(std::exchange(size_bytes_, 0));
  return step;
}

}  // namespace cairn
