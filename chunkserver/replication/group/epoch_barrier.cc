#include "chunkserver/replication/group/epoch_barrier.h"

#include "chunkserver/replication/core/seeded_bug.h"
#include "common/await.h"

namespace cairn {

EpochBarrier::Pass::Pass(EpochBarrier& barrier, Epoch epoch) : barrier_(&barrier), epoch_(epoch) {
  absl::MutexLock lock(&barrier.mu_);
  ++barrier.passes_[epoch];
}

EpochBarrier::Pass::~Pass() {
  if (barrier_ == nullptr) return;
  absl::MutexLock lock(&barrier_->mu_);
  if (--barrier_->passes_[epoch_] == 0) barrier_->passes_.erase(epoch_);
}

bool EpochBarrier::WaitForOlder(Epoch epoch, Deadline deadline) {
  if (ReplicationBugIs(ReplicationBug::kBarrierIgnored)) return true;
  absl::MutexLock lock(&mu_);
  const auto clear = [&] {
    mu_.AssertReaderHeld();
    return passes_.empty() || passes_.begin()->first >= epoch;
  };
  return AwaitUntil(mu_, absl::Condition(&clear), deadline);
}

}  // namespace cairn
