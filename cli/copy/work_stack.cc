#include "cli/copy/work_stack.h"

#include <sys/resource.h>

#include <algorithm>
#include <system_error>
#include <thread>
#include <utility>

#include "absl/synchronization/notification.h"

namespace cairn::copying {
namespace {

// A thread's stack and malloc arena take much address space, though little memory.
size_t MostThreads() {
  constexpr rlim_t kBytesPerThread = 256u << 20;
  rlimit limit{};
  return ::getrlimit(RLIMIT_AS, &limit) == 0 ? limit.rlim_cur / kBytesPerThread : SIZE_MAX;
}

}  // namespace

void WorkStack::Push(std::function<void()> task) {
  const absl::MutexLock lock(&mu_);
  tasks_.push_back(std::move(task));
  changed_.Signal();
}

void WorkStack::Run(int threads) {
  absl::Notification started;
  size_t wanted = SIZE_MAX;
  std::vector<std::jthread> others;
  try {
    const size_t count = std::min(static_cast<size_t>(threads), MostThreads());
    while (others.size() + 1 < count) {
      others.emplace_back([&, number = others.size()] {
        started.WaitForNotification();
        if (number < wanted) Work();
      });
    }
  } catch (const std::system_error&) {
    wanted = others.size() / 2;  // The user's other programs need some too.
  }
  started.Notify();
  others.resize(std::min(others.size(), wanted));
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
