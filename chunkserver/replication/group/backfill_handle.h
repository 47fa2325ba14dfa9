// Lets the job that runs a backfill, and the writes that it counts, reach its state.
#pragma once

#include <utility>

#include "absl/synchronization/mutex.h"
#include "chunkserver/replication/core/backfill.h"
#include "common/clock.h"

namespace cairn {

// The methods are those of Backfill, under the lock of its group. A handle may be copied, and stays
// usable after the group has dropped the backfill, which then has no effect on writes. Thread-safe.
class BackfillHandle {
 public:
  BackfillHandle(absl::Mutex& group_mu, BackfillPtr backfill)
      : group_mu_(&group_mu), backfill_(std::move(backfill)) {}

  void SendEnded(bool ok) const;
  void MarkCompared(ChunkId id) const;
  void MarkOthersCompared(std::span<const ChunkId> except) const;
  Backfill::Step Advance() const;
  void AddProgress(const BackfillProgress& more) const;
  // Waits until the counted sends have been answered. Returns false at the deadline, or if one has
  // failed.
  bool AwaitSends(Deadline deadline) const;

 private:
  friend class PlacementGroup;

  absl::Mutex* group_mu_;
  BackfillPtr backfill_;
};

}  // namespace cairn
