// The work that may wait for one disk, and the threads that do it (decision 0034).
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <list>
#include <optional>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/clock.h"
#include "common/thread.h"
#include "monitoring/latency_histogram.h"

namespace cairn {

enum class DiskWork { kWrite, kSync, kRead };

// Writes and syncs go before reads, but only by kReadHandicap, so nothing starves. No kind of work
// may take all threads. A thread is started when it is first needed. Thread-safe. Its lock is a
// leaf.
class DiskQueue {
 public:
  using Task = std::function<void()>;

  // All times count from the submission of a task.
  struct Timings {
    LatencyHistogram completed;
    size_t unfinished = 0;  // Queued or running tasks.
    Duration oldest{0};     // The age of the oldest of them.
  };

  static constexpr int kMinDepth = 16;
  static constexpr Duration kReadHandicap = std::chrono::milliseconds(50);
  static constexpr Duration kBackgroundPatience = std::chrono::milliseconds(50);

  // At most `depth` tasks run at once: three quarters of them reads, half of them writes, and a
  // quarter syncs.
  DiskQueue(const Clock& clock, int depth) : clock_(clock), depth_(depth) {}
  ~DiskQueue() { Stop(); }

  // A task must not wait for another one.
  void Submit(DiskWork kind, Task task);
  // Works like Submit, but leaves the task to the calling thread, which saves waking another one.
  // REQUIRES: the caller is a task of this queue.
  void SubmitFromTask(DiskWork kind, Task task);

  // Returns whether a task has taken a second or more since its submission, now or recently.
  bool IsOverloaded() const;
  // Reports each completed task only once.
  Timings TakeTimings();

  // Waits until no task runs. Returns false if the deadline passes first.
  bool AwaitIdle(Deadline deadline);
  // Repair and scrub have threads of their own, and call this before each step. It waits while a
  // quarter of the threads work for clients, but at most for kBackgroundPatience.
  void YieldToClients();

  // Waits until all tasks have run. Later ones run on the thread that submits them.
  void Stop();

 private:
  struct Job {
    DiskWork kind;
    BootTime submitted;
    BootTime due;
    Task task;
  };
  struct Worker {
    std::optional<Job> job;
    std::optional<BootTime> running_due;  // Of the job that it is working on.
    BootTime submitted;                   // Of the same job.
    Thread thread;
  };
  struct Lane {
    std::deque<Job> waiting;
    int running = 0;
  };

  void Add(DiskWork kind, Task task, bool wakes_thread);
  // Removes the job that is due first among those that may begin, and counts it as running.
  std::optional<Job> TakeJob() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void StartJobs() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Work(Worker& worker);
  // Returns nothing when the queue stops.
  std::optional<Job> AwaitJob(Worker& worker);
  void EndJob(Worker& worker, DiskWork kind);

  const Clock& clock_;
  const int depth_;
  mutable absl::Mutex mu_;
  std::array<Lane, 3> lanes_ ABSL_GUARDED_BY(mu_);  // by DiskWork
  int running_ ABSL_GUARDED_BY(mu_) = 0;
  BootTime overloaded_until_ ABSL_GUARDED_BY(mu_);
  LatencyHistogram completed_ ABSL_GUARDED_BY(mu_);
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  std::list<Worker> workers_ ABSL_GUARDED_BY(mu_);
  std::vector<Worker*> idle_ ABSL_GUARDED_BY(mu_);  // The last has the warmest caches.
};

}  // namespace cairn
