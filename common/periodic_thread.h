// A thread that calls one function again and again.
#pragma once

#include <functional>
#include <string>

#include "absl/synchronization/mutex.h"
#include "common/clock.h"
#include "common/thread.h"

namespace cairn {

// Only the owner calls Start and Stop. The rest is thread-safe.
class PeriodicThread {
 public:
  ~PeriodicThread() { Stop(); }

  // Waits for `period` before each call of `tick`, the first one included.
  void Start(const std::string& name, Duration period, std::function<void()> tick);
  // Applies from the next wait on.
  void SetPeriod(Duration period);
  // Ends the current wait early, or the next one if a tick is running.
  void Wake() { TickWithin(Duration::zero()); }
  // Lets the next tick begin after `delay` at the latest. It wakes the thread only if that is
  // earlier than planned, so a thread with a long period can be told of every piece of work.
  void TickWithin(Duration delay);
  // Waits for a running tick. No tick follows.
  void Stop();

 private:
  static constexpr BootTime kNever{Duration::max()};

  // Returns false when the thread stops.
  bool WaitForTick();

  absl::Mutex mu_;
  Duration period_ ABSL_GUARDED_BY(mu_){};
  BootTime next_tick_ ABSL_GUARDED_BY(mu_) = kNever;
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
  Thread thread_;
};

}  // namespace cairn
