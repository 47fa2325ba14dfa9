// Runs tasks one after another, so that what they share needs no lock. Its thread sleeps while none
// is due.
#pragma once

#include <functional>
#include <map>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/clock.h"
#include "common/periodic_thread.h"

namespace cairn {

// Thread-safe.
class TaskLoop {
 public:
  using Task = std::function<void()>;

  explicit TaskLoop(const Clock& clock) : clock_(clock) {}

  // Tasks that are due at the same time run in the order in which they came.
  void Post(Task task) { RunAfter(Duration::zero(), std::move(task)); }
  void RunAfter(Duration delay, Task task);

  // Without the thread, as in tests, somebody else has to call RunOnce().
  void Start();
  // Runs what is due, and returns the time until there is more.
  Duration RunOnce();
  // From now on each task runs at once on the thread that brings it, still one after another. So a
  // task that repeats itself must look at IsStopped().
  void Stop();
  bool IsStopped() const;

 private:
  // Returns null if nothing is due.
  Task TakeDue() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const Clock& clock_;
  mutable absl::Mutex mu_;
  std::multimap<BootTime, Task> tasks_ ABSL_GUARDED_BY(mu_);
  bool is_running_ ABSL_GUARDED_BY(mu_) = false;
  bool is_stopped_ ABSL_GUARDED_BY(mu_) = false;
  PeriodicThread thread_;
};

}  // namespace cairn
