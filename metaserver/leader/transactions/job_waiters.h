// Lets idle workers wait at the leader until their queue has a job. A worker that is woken takes
// the job with a request of its own, so nothing is ever locked for one that has died meanwhile.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "metaserver/runtime/replicated_state.h"

namespace cairn {

// Thread-safe. Waiters are woken without its lock.
class JobWaiters {
 public:
  // `tick_within` is to have RunOnce() called within a time, and must not block.
  JobWaiters(ReplicatedState& state, const Clock& clock, std::function<void(Duration)> tick_within)
      : state_(state), clock_(clock), tick_within_(std::move(tick_within)) {}

  // `wake` runs once, when a job may be ready or the time is over. kBusy: too many wait.
  // `seen_ready` jobs were ready when the caller looked, and it may take none of them.
  Status Wait(InodeId queue, uint32_t uid, Duration patience, std::function<void()> wake,
              uint64_t seen_ready = 0);
  // Wakes those that came last, because they are the most likely to be alive.
  void Wake(InodeId queue, size_t count);
  // Wakes those whose time is over, and more for jobs that nobody has taken. Returns the time until
  // it is to be called again.
  Duration RunOnce();
  void Stop();

 private:
  struct Waiter {
    uint32_t uid = 0;
    BootTime until;
    std::function<void()> wake;
  };
  struct Line {
    std::vector<Waiter> waiters;
    int misses = 0;  // So often in a row jobs were ready although workers were waiting.
  };

  void WakeIf(const std::function<bool(const Waiter&)>& is_due);
  uint64_t CountReady(InodeId queue) const;
  void Uncount(const Waiter& waiter) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  ReplicatedState& state_;
  const Clock& clock_;
  const std::function<void(Duration)> tick_within_;
  absl::Mutex mu_;
  absl::flat_hash_map<InodeId, Line> lines_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<uint32_t, size_t> count_by_user_ ABSL_GUARDED_BY(mu_);
  size_t count_ ABSL_GUARDED_BY(mu_) = 0;
  BootTime next_look_ ABSL_GUARDED_BY(mu_);
  bool is_stopped_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace cairn
