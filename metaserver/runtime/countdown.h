// Waits for answers that come on other threads. Tasks block only here, and a simulator replaces
// the wait by linking its own AwaitUntil().
#pragma once

#include <cstddef>
#include <memory>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/await.h"

namespace cairn {

// Waits until so many callbacks have run. Shared with them, so that a late one harms nobody.
// Thread-safe.
class Countdown {
 public:
  explicit Countdown(size_t count) : left_(count) {}
  void Done() {
    absl::MutexLock lock(&mu_);
    --left_;
  }
  // REQUIRES: each callback runs by a deadline of its own.
  void Wait() {
    absl::MutexLock lock(&mu_);
    const auto is_done = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return left_ == 0; };
    while (!AwaitUntil(mu_, is_done, Deadline::After(std::chrono::hours(1)))) continue;
  }

 private:
  absl::Mutex mu_;
  size_t left_ ABSL_GUARDED_BY(mu_);
};

// Passes a callback to `start`, and waits for the value with which it is called.
template <typename Value, typename Start>
Value AwaitCallback(const Start& start) {
  const auto pending = std::make_shared<Countdown>(1);
  Value result;
  start([&result, pending](Value value) {
    result = std::move(value);
    pending->Done();
  });
  pending->Wait();
  return result;
}

}  // namespace cairn
