#include "metaserver/runtime/task_loop.h"

#include <algorithm>
#include <utility>

namespace cairn {
namespace {

constexpr Duration kNoTaskDue = std::chrono::hours(24);

}  // namespace

void TaskLoop::RunAfter(Duration delay, Task task) {
  absl::ReleasableMutexLock lock(&mu_);
  tasks_.emplace(clock_.Now() + delay, std::move(task));
  const bool is_stopped = is_stopped_;
  lock.Release();
  is_stopped ? void(RunOnce()) : thread_.TickWithin(delay);
}

void TaskLoop::Start() {
  thread_.Start("snapshots", Duration::zero(), [this] { thread_.SetPeriod(RunOnce()); });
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
    mu_.Lock();
  }
  is_running_ = false;
  if (tasks_.empty()) return kNoTaskDue;
  return std::clamp(tasks_.begin()->first - clock_.Now(), Duration::zero(), kNoTaskDue);
}

void TaskLoop::Stop() {
  thread_.Stop();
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
