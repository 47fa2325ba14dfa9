// Runs short steps one after another in one scheduled task, so that what they share needs no lock.
#pragma once

#include <functional>
#include <map>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/clock.h"
#include "metaserver/runtime/task_scheduler.h"

namespace cairn {

// Thread-safe.
class TaskLoop {
 public:
  using Task = std::function<void()>;

  TaskLoop(TaskScheduler& scheduler, std::string name);

  // Tasks that are due at the same time run in the order in which they came.
  void Post(Task task) { RunAfter(Duration::zero(), std::move(task)); }
  void RunAfter(Duration delay, Task task);
  void SetBacklog(uint64_t backlog) { task_.SetBacklog(backlog); }
  void NoteError(const Status& error) { task_.NoteError(error); }

  // Runs what is due, and returns the time until there is more.
  Duration RunOnce();
  // Once the scheduler stops, each step runs at once on the thread that posts it, still one after
  // another. So a step that repeats itself must check this.
  bool IsStopped() const;

 private:
  void Stop();
  // Returns null if nothing is due.
  Task TakeDue() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const Clock& clock_;
  mutable absl::Mutex mu_;
  std::multimap<BootTime, Task> tasks_ ABSL_GUARDED_BY(mu_);
  bool is_running_ ABSL_GUARDED_BY(mu_) = false;
  bool is_stopped_ ABSL_GUARDED_BY(mu_) = false;
  ScheduledTask& task_;
};

}  // namespace cairn
