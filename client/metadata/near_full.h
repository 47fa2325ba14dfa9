// Whether a disk of the cluster was said to be nearly full a moment ago: then a write returns only
// when chunkservers have it, so that it is told itself when there is no room.
#pragma once

#include <atomic>
#include <cstdint>

#include "common/clock.h"

namespace cairn::client {

// Thread-safe. To ask costs a load while there is room.
class NearFull {
 public:
  // So long it counts if nobody says it again: writes to other disks say nothing of it.
  static constexpr Duration kCounts = std::chrono::seconds(10);
  static constexpr Duration kMetaserverLag = timing::kChunkLease;

  explicit NearFull(const Clock& clock) : clock_(clock) {}

  // A group's primary said it of one of its disks.
  void HeardOfDisk() {
    disk_until_ = After(kMetaserverLag);
    until_ = After(kCounts);
  }
  // The metaserver knows all disks, but only from their heartbeats. Its all-clear does not cancel
  // what a primary has just said.
  void HeardOfCluster(bool near_full) {
    if (near_full) {
      until_ = After(kCounts);
      return;
    }
    int64_t until = until_;
    if (After(Duration(0)) >= disk_until_) until_.compare_exchange_strong(until, 0);
  }
  bool Now() const {
    const int64_t until = until_.load(std::memory_order_relaxed);
    return until != 0 && After(Duration(0)) < until;
  }

 private:
  int64_t After(Duration time) const { return (clock_.Now() + time).since_boot.count(); }

  const Clock& clock_;
  std::atomic<int64_t> until_{0};
  std::atomic<int64_t> disk_until_{0};
};

}  // namespace cairn::client
