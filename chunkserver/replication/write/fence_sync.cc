#include "chunkserver/replication/write/fence_sync.h"

#include <algorithm>
#include <utility>

#include "common/logging.h"

namespace cairn {
namespace {

// One hung disk must not hold the locks of the whole cluster.
constexpr Duration kLongestFenceFlush = std::chrono::seconds(10);

}  // namespace

uint64_t FenceSync::Advance() {
  const absl::MutexLock lock(&mu_);
  const uint64_t finished = parts_.fences.Finished();
  const BootTime now = SystemClock().Now();
  flushed_ = std::min(flushed_, finished);  // A restore may lower it.
  if (flushing_ == 0 && finished > flushed_) {
    flushing_ = finished;
    wait_until_ = now + kLongestFenceFlush;
    parts_.workers.disk.Submit([this] { Flush(); });
  }
  return now < wait_until_ ? flushed_ : finished;
}

void FenceSync::AddTo(v1::HeartbeatRequest& vitals) {
  vitals.set_fences_known(parts_.fences.known());
  vitals.set_fences_finished(Advance());
}

void FenceSync::Flush() {
  const Status flushed = parts_.disk.store().SyncAll();
  parts_.disk.StopIfFailed(flushed);
  if (!flushed.ok()) LOG_WARN("cannot flush the writes of a fenced session reason={}", flushed);
  {
    const absl::MutexLock lock(&mu_);
    flushed_ = std::exchange(flushing_, 0);
  }
  parts_.table.WantRefresh();
}

}  // namespace cairn
