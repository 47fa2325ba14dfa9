// Ends the unlimited waits of a call whose caller is gone (decision 0056).
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <memory>

#include "common/clock.h"

namespace cairn {

// The timeout of a hard mount. It is finite so that sums with it cannot overflow.
inline constexpr Duration kForever = std::chrono::hours(24 * 365 * 20);

// Also true for the remainder, or a fraction, of kForever.
constexpr bool IsUnlimited(Duration timeout) {
  return timeout > kForever / 10;
}

// For work that must finish even if its caller is gone: an unlimited timeout becomes a year.
constexpr Duration Uncancellable(Duration timeout) {
  return std::min(timeout, kForever / 20);
}

// A thread binds the Cancellation of the call that it serves. Once that is cancelled, the thread
// sees every unlimited Deadline as passed, so the call ends on the same paths as after a timeout.
// Other deadlines and other threads are unaffected. Thread-safe.
class Cancellation {
 public:
  void Cancel() { cancelled_ = true; }
  bool cancelled() const { return cancelled_; }

  // `call` may be null.
  static void BindToThread(std::shared_ptr<const Cancellation> call);
  static const Cancellation* OfThread();
  static bool IsThreadCancelled() { return OfThread() != nullptr && OfThread()->cancelled(); }

 private:
  std::atomic<bool> cancelled_{false};
};

}  // namespace cairn
