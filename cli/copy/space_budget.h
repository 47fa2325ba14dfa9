// Limits how many large files are replaced at once. Each needs space for both versions, so on a
// nearly full target all of them would fail although they fit one after another. Thread-safe.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>

#include "absl/synchronization/mutex.h"
#include "cli/copy/node.h"
#include "cli/copy/work_stack.h"

namespace cairn::copying {

class SpaceBudget {
 public:
  explicit SpaceBudget(WorkStack& tasks) : tasks_(tasks) {}

  // Calls `start` once the bytes fit beside those of the others, or no other is left. It does not
  // wait, and `start` must keep `directory` alive. Release() must follow.
  void Acquire(const Node& directory, uint64_t bytes, const std::function<void()>& start) {
    const uint64_t available = AvailableBytes(directory);
    absl::ReleasableMutexLock lock(&mu_);
    if (acquired_ > 0 && acquired_ + bytes > available) {
      waiting_.emplace_back([this, &directory, bytes, start] { Acquire(directory, bytes, start); });
      return;
    }
    acquired_ += bytes;
    WakeOne();
    lock.Release();
    start();
  }

  void Release(uint64_t bytes) {
    const absl::MutexLock lock(&mu_);
    acquired_ -= bytes;
    WakeOne();
  }

 private:
  void WakeOne() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    if (waiting_.empty()) return;
    tasks_.Push(std::move(waiting_.front()));
    waiting_.pop_front();
  }

  WorkStack& tasks_;
  absl::Mutex mu_;  // Acquired before the stack's.
  uint64_t acquired_ ABSL_GUARDED_BY(mu_) = 0;
  std::deque<std::function<void()>> waiting_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::copying
