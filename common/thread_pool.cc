#include "common/thread_pool.h"

#include <utility>

#include "common/await.h"

namespace cairn {

ThreadPool::ThreadPool(const std::string& name, int threads) {
  for (int i = 0; i < threads; ++i) {
    threads_.emplace_back(name, [this] {
      while (const Task task = Next()) task();
    });
  }
}

void ThreadPool::Submit(Task task) {
  absl::MutexLock lock(&mu_);
  if (!stopping_) ready_.push_back(std::move(task));
}

void ThreadPool::Submit(Deadline deadline, Task task) {
  Submit([task = std::move(task), deadline] {
    if (!deadline.Passed()) task();
  });
}

void ThreadPool::RunAfter(Duration delay, Task task) {
  if (delay <= Duration::zero()) return Submit(std::move(task));
  absl::MutexLock lock(&mu_);
  if (!stopping_) delayed_.emplace(SystemClock().Now() + delay, std::move(task));
}

bool ThreadPool::Pause(Duration delay) {
  absl::MutexLock lock(&mu_);
  return !AwaitUntil(mu_, absl::Condition(&stopping_), Deadline::After(delay));
}

void ThreadPool::Stop() {
  // A task may own anything, so the dropped ones are destroyed last and without the lock.
  std::deque<Task> ready;
  std::multimap<BootTime, Task> delayed;
  {
    absl::MutexLock lock(&mu_);
    stopping_ = true;
    ready.swap(ready_);
    delayed.swap(delayed_);
  }
  for (Thread& thread : threads_) thread.Join();
}

ThreadPool::Task ThreadPool::Next() {
  absl::MutexLock lock(&mu_);
  while (!stopping_) {
    if (!ready_.empty()) {
      Task task = std::move(ready_.front());
      ready_.pop_front();
      return task;
    }
    if (!delayed_.empty() && delayed_.begin()->first <= SystemClock().Now()) {
      return std::move(delayed_.extract(delayed_.begin()).mapped());
    }
    if (delayed_.empty() || timer_has_thread_) {
      WaitForTask();
    } else {
      WaitForTimer();
    }
  }
  return nullptr;
}

void ThreadPool::WaitForTask() {
  const auto needed = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return stopping_ || !ready_.empty() || (!delayed_.empty() && !timer_has_thread_);
  };
  ++idle_threads_;
  AwaitUntil(mu_, needed, Deadline::After(std::chrono::hours(1)));
  --idle_threads_;
}

void ThreadPool::WaitForTimer() {
  const BootTime due = delayed_.begin()->first;
  const auto needed = [this, due]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return stopping_ || (!ready_.empty() && idle_threads_ == 0) ||
           (!delayed_.empty() && delayed_.begin()->first < due);
  };
  timer_has_thread_ = true;
  AwaitUntil(mu_, needed, Deadline::After(due - SystemClock().Now()));
  timer_has_thread_ = false;
}

}  // namespace cairn
