// Chooses the size of a batch of queued changes by how long earlier ones took. Over a slow link a
// large batch would delay the mount's other calls and the metaservers' heartbeats (decision 0053).
#pragma once

#include <algorithm>
#include <cstddef>

#include "client/delegation/change_queue.h"
#include "common/clock.h"

namespace cairn::client {

// Thread-compatible.
class BatchSizer {
 public:
  static constexpr size_t kMinBytes = 16U << 10;
  // A batch may take this much longer than two of the quickest.
  static constexpr Duration kTransferTime = std::chrono::milliseconds(100);

  explicit BatchSizer(bool adapts)
      : adapts_(adapts), bytes_(adapts ? 4 * kMinBytes : ChangeQueue::kBatchBytes) {}

  size_t bytes() const { return bytes_; }

  void NoteCommitted(size_t batch_bytes, Duration time) {
    if (!adapts_) return;
    quickest_ = std::min(quickest_, time);
    const Duration target = kTransferTime + 2 * quickest_;
    if (time > target) bytes_ = std::max(bytes_ / 2, kMinBytes);
    if (time > target / 2) return;
    bytes_ = std::clamp(2 * batch_bytes, bytes_, ChangeQueue::kBatchBytes);
  }

 private:
  bool adapts_;
  size_t bytes_;
  Duration quickest_ = std::chrono::seconds(1);
};

}  // namespace cairn::client
