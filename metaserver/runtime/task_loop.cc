#include "metaserver/runtime/task_loop.h"

#include <algorithm>
#include <utility>

namespace cairn {

TaskLoop::TaskLoop(TaskScheduler& scheduler, std::string name)
    : clock_(scheduler.clock()),
      task_(scheduler.Add(std::move(name), {TaskScope::kOnDemand}, [this] { return RunOnce(); })) {
  scheduler.OnStop([this] { Stop(); });
}

void TaskLoop::RunAfter(Duration delay, Task task) {
  absl::ReleasableMutexLock lock(&mu_);
  tasks_.emplace(clock_.Now() + delay, std::move(task));
  const bool is_stopped = is_stopped_;
  lock.Release();
  is_stopped ? void(RunOnce()) : task_.RunWithin(delay);
}

TaskLoop::Task TaskLoop::TakeDue() {
  if (tasks_.empty() || (!is_stopped_ && tasks_.begin()->first > clock_.Now())) return nullptr;
  return std::move(tasks_.extract(tasks_.begin()).mapped());
}

Duration TaskLoop::RunOnce() {
  absl::MutexLock lock(&mu_);
  if (std::exchange(is_running_, true)) return Duration::zero();
  while (Task task = TakeDue()) {
    mu_.Unlock();
    std::exchange(task, nullptr)();  // What it holds may bring tasks when it goes.
    task_.NoteProgress();
    mu_.Lock();
  }
  is_running_ = false;
  if (tasks_.empty()) return kUntilWoken;
  return std::clamp(tasks_.begin()->first - clock_.Now(), Duration::zero(), kUntilWoken);
}

void TaskLoop::Stop() {
  {
    absl::MutexLock lock(&mu_);
    is_stopped_ = true;
  }
  RunOnce();
}

bool TaskLoop::IsStopped() const {
  absl::MutexLock lock(&mu_);
  return is_stopped_;
}

}  // namespace cairn
