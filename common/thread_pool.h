// Named threads for work that may block, with a queue and a timer.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "common/clock.h"
#include "common/thread.h"

namespace cairn {

// Tasks start in the order of submission, so a pool of one thread runs them one after the other.
// Thread-safe. Its lock is a leaf.
class ThreadPool {
 public:
  using Task = std::function<void()>;

  explicit ThreadPool(const std::string& name, int threads = 1);
  ~ThreadPool() { Stop(); }

  void Submit(Task task);
  // Drops the task if the deadline has passed when its turn comes.
  void Submit(Deadline deadline, Task task);
  // Runs the task once the delay has passed and no submitted task is queued.
  void RunAfter(Duration delay, Task task);
  // Lets a task wait before it retries. Returns false as soon as the pool stops.
  bool Pause(Duration delay);
  // Waits for the running tasks. Queued and later ones are dropped. A task must not call this.
  void Stop();

 private:
  // Blocks until a task is due. Returns null when the pool stops.
  Task Next();
  void WaitForTask() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void WaitForTimer() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  absl::Mutex mu_;
  std::deque<Task> ready_ ABSL_GUARDED_BY(mu_);
  std::multimap<BootTime, Task> delayed_ ABSL_GUARDED_BY(mu_);
  // At most one thread waits for the timer and the others are idle, so a task wakes one thread.
  bool timer_has_thread_ ABSL_GUARDED_BY(mu_) = false;
  int idle_threads_ ABSL_GUARDED_BY(mu_) = 0;
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
  std::vector<Thread> threads_;
};

}  // namespace cairn
