// A thread that calls one function again and again.
#pragma once

#include <functional>
#include <string>

#include "absl/synchronization/mutex.h"
#include "common/clock.h"
#include "common/thread.h"

namespace cairn {

// Wake and SetPeriod are thread-safe. Only the owner calls Start and Stop.
class PeriodicThread {
 public:
  ~PeriodicThread() { Stop(); }

  // Waits for `period` before each call of `tick`, the first one included.
  void Start(const std::string& name, Duration period, std::function<void()> tick);
  // Applies from the next wait on.
  void SetPeriod(Duration period);
  // Ends the current wait early, or the next one if a tick is running.
  void Wake();
  // Waits for a running tick. No tick follows.
  void Stop();

 private:
  // Returns false when the thread stops.
  bool WaitForTick();

  absl::Mutex mu_;
  Duration period_ ABSL_GUARDED_BY(mu_){};
  bool woken_ ABSL_GUARDED_BY(mu_) = false;
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
  Thread thread_;
};

}  // namespace cairn
