#include "cli/copy/work_stack.h"

#include <thread>
#include <utility>

namespace cairn::copying {

void WorkStack::Push(std::function<void()> task) {
  const absl::MutexLock lock(&mu_);
  tasks_.push_back(std::move(task));
  changed_.Signal();
}

void WorkStack::Run(int threads) {
  std::vector<std::jthread> others;
  for (int i = 1; i < threads; ++i) others.emplace_back([this] { Work(); });
  Work();
}

void WorkStack::Work() {
  const absl::MutexLock lock(&mu_);
  while (true) {
    while (tasks_.empty() && running_ > 0) changed_.Wait(&mu_);
    if (tasks_.empty()) return changed_.SignalAll();
    std::function<void()> task = std::move(tasks_.back());
    tasks_.pop_back();
    ++running_;
    mu_.Unlock();
    task();
    task = nullptr;
    mu_.Lock();
    --running_;
  }
}

}  // namespace cairn::copying
