// Decides when a call that waits for the writes of one file has timed out.
#pragma once

#include <atomic>
#include <functional>
#include <utility>

#include "common/await.h"

namespace cairn::client {

// A wait times out after `timeout` without progress, however long it lasts in all. Thread-safe.
class ProgressTimer {
 public:
  // `queue_progress` returns when the queue in which the file waits has last moved, or zero.
  explicit ProgressTimer(Duration timeout, std::function<BootTime()> queue_progress = nullptr)
      : timeout_(timeout), queue_progress_(std::move(queue_progress)) {}

  void NoteProgress() { last_progress_ = SystemClock().Now(); }
  // Returns when a wait that `began` then times out, unless there is more progress.
  Deadline Expiry(BootTime began) const;

  // Returns false if the wait times out. REQUIRES: `mu` is held, and no other lock.
  template <typename Predicate>
  bool Await(absl::Mutex& mu, const Predicate& done, BootTime began = SystemClock().Now()) const {
    while (!AwaitUntil(mu, done, Expiry(began))) {
      if (Expiry(began).Passed()) return false;
    }
    return true;
  }

 private:
  const Duration timeout_;
  const std::function<BootTime()> queue_progress_;
  std::atomic<BootTime> last_progress_{BootTime{}};
};

}  // namespace cairn::client
