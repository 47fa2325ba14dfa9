// Notices calls that do not return, without a lock or a look at the clock in the calls themselves.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/clock.h"

namespace cairn {

// Calls are counted in two generations. New ones join the young generation, which becomes the old
// one when that is empty. A call that does not return therefore keeps the old one from emptying.
// Thread-safe.
class CallWatch {
 public:
  // Counts as a call while it lives.
  class Call {
   public:
    explicit Call(CallWatch& watch) : running_(watch.running_[watch.young_]) { ++running_; }
    ~Call() { --running_; }
    Call(const Call&) = delete;
    Call& operator=(const Call&) = delete;

   private:
    std::atomic<int64_t>& running_;
  };

  // A longer gap between two looks counts as this much, because the whole process may have slept.
  static constexpr Duration kLongestGap = std::chrono::seconds(2);

  explicit CallWatch(const Clock& clock) : clock_(clock) {}

  // Returns a time for which some call has been running at least. It grows only from one look to
  // the next, so the owner looks regularly.
  Duration Look();

 private:
  const Clock& clock_;
  std::array<std::atomic<int64_t>, 2> running_{};
  std::atomic<size_t> young_{0};
  absl::Mutex mu_;  // a leaf
  BootTime last_look_ ABSL_GUARDED_BY(mu_);
  Duration age_ ABSL_GUARDED_BY(mu_){0};  // of the old generation
};

}  // namespace cairn
