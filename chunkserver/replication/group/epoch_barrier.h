// Makes sure that nothing which began in an older epoch of a group still changes chunks when the
// copies are compared in a newer one (rule C6). A frame of the old primary that was checked in time
// and then stalled would otherwise land after the comparison.
#pragma once

#include <map>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/clock.h"
#include "common/ids.h"

namespace cairn {

// Each group has one. Thread-safe.
class EpochBarrier {
 public:
  // Is held from before the check of the epoch until the chunk has been changed.
  class Pass {
   public:
    Pass(EpochBarrier& barrier, Epoch epoch);
    Pass(Pass&& other) noexcept
        : barrier_(std::exchange(other.barrier_, nullptr)), epoch_(other.epoch_) {}
    Pass& operator=(Pass&&) = delete;
    ~Pass();

   private:
    EpochBarrier* barrier_;
    Epoch epoch_;
  };

  // An operation that was let in should end within this time.
  static constexpr Duration kPatience = std::chrono::seconds(1);

  // Waits until no pass of an epoch before `epoch` is held. Returns false at the deadline.
  // REQUIRES: the table knows `epoch`, so that later passes of older epochs fail their check.
  bool WaitForOlder(Epoch epoch, Deadline deadline = Deadline::After(kPatience));

 private:
  absl::Mutex mu_;
  std::map<Epoch, int> passes_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
