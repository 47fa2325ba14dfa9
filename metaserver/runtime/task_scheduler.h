// Runs all background work of a metaserver as named tasks (decision 0065).
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "common/clock.h"
#include "common/ids.h"
#include "common/status.h"
#include "common/thread.h"

namespace cairn {

class ReplicatedState;

// The pause of a task that has no work.
inline constexpr Duration kUntilWoken = std::chrono::hours(24 * 365);

enum class TaskScope {
  kLeader,     // On the serving leader of an initialized cluster without a pending restore.
  kAnyLeader,  // On the serving leader.
  kAlways,     // On every metaserver.
  kOnDemand,   // Like kAlways, but neither the start nor a new term wakes it.
};

struct TaskOptions {
  TaskScope scope = TaskScope::kLeader;
  Duration retry = std::chrono::seconds(1);  // The pause after an error.
  std::optional<Duration> after_batch{};     // The leader runs it this soon after applying a batch.
};

struct TaskStatus {
  std::string name;
  std::optional<BootTime> last_end{};
  Duration last_duration{};
  Status last_error{};
  uint64_t errors = 0;
  uint64_t backlog = 0;
  std::optional<BootTime> last_progress{};  // Set during a run.
  std::optional<BootTime> failing_since{};  // Outages, restores and full disks do not count.
};

// The handle of one task. Thread-safe. No call blocks, and its lock is a leaf.
class ScheduledTask {
 public:
  // Returns the pause before the next run. It may block, and never runs twice at once.
  using Body = std::function<Result<Duration>()>;

  ScheduledTask(const Clock& clock, std::string name, TaskOptions options, Body body);

  // Limits the current pause, or the next one during a run.
  void RunWithin(Duration delay);
  void Wake() { RunWithin(Duration::zero()); }
  void SetBacklog(uint64_t backlog) { backlog_ = backlog; }
  // A long run calls this regularly, so that it is not reported as stuck.
  void NoteProgress();
  // A piece of work has failed, and the task goes on. The metrics show that for a minute.
  void NoteError(const Status& error);
  TaskStatus status() const;

 private:
  friend class TaskScheduler;

  bool BeginIfDue();
  void RecordRun(BootTime began, const Status& result) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void ClearStatus() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Returns false once the task is stopped.
  bool WaitUntilDue();

  const Clock& clock_;
  const TaskOptions options_;
  const Body body_;
  bool shares_tick_ = false;
  std::optional<Thread> thread_;
  std::atomic<uint64_t> backlog_ = 0;
  std::atomic<bool> has_batch_ = false;  // A batch has already scheduled the next run.
  mutable absl::Mutex mu_;
  BootTime due_ ABSL_GUARDED_BY(mu_);
  bool is_stopped_ ABSL_GUARDED_BY(mu_) = false;
  TaskStatus status_ ABSL_GUARDED_BY(mu_);
  Status noted_error_ ABSL_GUARDED_BY(mu_);
  BootTime noted_until_ ABSL_GUARDED_BY(mu_){};
};

// Components register in their constructors, before the state applies entries or requests arrive.
// The scheduler outlives them, but must be stopped before they are destroyed. Only its owner starts
// and stops it. The const functions are thread-safe.
class TaskScheduler {
 public:
  explicit TaskScheduler(const Clock& clock) : clock_(clock) {}
  ~TaskScheduler() { JoinThreads(); }

  // The task has its own thread.
  ScheduledTask& Add(std::string name, TaskOptions options, ScheduledTask::Body body);
  // These tasks share one wake-up per second, and cannot be woken. They run in the order of their
  // registration, slow ones last. If one blocks, a standby thread takes over the rest as soon as
  // any task from Add() runs.
  ScheduledTask& EverySecond(std::string name, TaskScope scope, std::function<Status()> body);

  // Hooks run in the order of their registration. The first two are like ReplicatedState's.
  void OnLeadership(std::function<void(Term)> hook) { term_hooks_.push_back(std::move(hook)); }
  void OnBatchApplied(std::function<void()> hook) { batch_hooks_.push_back(std::move(hook)); }
  // The hook releases waiting requests and ends helper threads. Tasks may still be running.
  void OnStop(std::function<void()> hook) { stop_hooks_.push_back(std::move(hook)); }

  // Observes the state's terms and batches. REQUIRES: no leader task has been started.
  void Follow(ReplicatedState& state);
  // Starts the tasks that were added since the last call.
  void Start();
  // Runs the stop hooks, once.
  void BeginStop();
  // Also waits for the running tasks. No run follows.
  void Stop();

  // Instead of Start(): runs each due task once, and returns the time until the next is due.
  Duration RunDue();
  // Likewise for one task, even if it is not due. Its scope still applies.
  void RunNow(std::string_view name);

  std::vector<TaskStatus> Describe() const;
  bool is_stopping() const { return is_stopping_; }
  const Clock& clock() const { return clock_; }

 private:
  void NoteLeadership(Term term);
  void NoteBatch();
  bool CheckBecameReady();
  void WakeAll();
  bool IsAboutToServe();
  bool Allows(TaskScope scope) const;
  void RunIfDue(ScheduledTask& task);
  BootTime TickAfter(BootTime time) const;
  bool WaitForTick(const ScheduledTask* thread_of);
  void ReplaceBlockedTickThread();
  void RunTick();
  void JoinThreads();

  const Clock& clock_;
  const BootTime created_ = clock_.Now();
  ReplicatedState* state_ = nullptr;
  std::deque<ScheduledTask> tasks_;
  std::vector<std::function<void(Term)>> term_hooks_;
  std::vector<std::function<void()>> batch_hooks_;
  std::vector<std::function<void()>> stop_hooks_;
  std::atomic<uint64_t> announced_term_ = 0;  // 0 once this metaserver has served in it.
  std::atomic<bool> is_ready_ = false;        // Initialized, and no restore is pending.
  std::atomic<bool> is_stopping_ = false;
  absl::Mutex tick_mu_;
  // Each EverySecond() task contributes a thread. This one's serves the ticks; the others stand by.
  const ScheduledTask* tick_owner_ ABSL_GUARDED_BY(tick_mu_) = nullptr;
  bool ticks_stopped_ ABSL_GUARDED_BY(tick_mu_) = false;
  std::atomic<BootTime> tick_late_at_{BootTime{Duration::max()}};  // Written under `tick_mu_`.
};

}  // namespace cairn
