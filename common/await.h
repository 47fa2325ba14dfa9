// Timed waits. All of ours go through here: they end by CLOCK_BOOTTIME, whatever happens to the
// wall clock meanwhile (common/wait_limit.h).
#pragma once

#include <algorithm>
#include <chrono>

#include <concepts>

#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "common/clock.h"
#include "common/wait_limit.h"

namespace cairn {

// Waits for `condition`; false if the deadline passed first. A simulator links its own.
// REQUIRES: `mu` is held, and no other lock.
bool AwaitUntil(absl::Mutex& mu, const absl::Condition& condition, const Deadline& deadline);

template <std::predicate Predicate>
bool AwaitUntil(absl::Mutex& mu, const Predicate& predicate, const Deadline& deadline) {
  return AwaitUntil(mu, absl::Condition(&predicate), deadline);
}

inline bool AwaitUntil(const absl::Notification& notification, const Deadline& deadline) {
  do {
    const WaitLimit limit(deadline);
    if (notification.WaitForNotificationWithTimeout(limit.timeout())) return true;
  } while (!deadline.Passed());
  return false;
}

// Waits for a signal, which may come too early: the caller looks at its deadline and condition
// again. REQUIRES: `mu` is held.
inline void WaitAWhile(absl::CondVar& changed, absl::Mutex& mu,
                       const Deadline& deadline) ABSL_NO_THREAD_SAFETY_ANALYSIS {
  const WaitLimit limit(deadline);
  changed.WaitWithTimeout(&mu, limit.timeout());
}

}  // namespace cairn
