// What makes a timed wait on abseil's mutexes end by CLOCK_BOOTTIME.
//
// Since 20230802 (Debian 13) abseil counts a timeout on CLOCK_MONOTONIC, and only its public
// interface is used. Before that (Debian 12) it counts on the wall clock, so that a wait lasts ten
// minutes longer when the clock is set back by ten minutes. Nothing public changes that, so there
// wait_limit.cc replaces one of abseil's internal functions.
#pragma once

#include "absl/base/config.h"
#include "absl/time/time.h"
#include "common/clock.h"

#if defined(ABSL_LTS_RELEASE_VERSION) && ABSL_LTS_RELEASE_VERSION < 20230802
#define CAIRN_ABSEIL_WAITS_BY_WALL_CLOCK
#endif

namespace cairn {

// Limits one timed wait of this thread on a mutex, a condition variable or a notification. Used by
// common/await.h, which all waits go through; one at a time. `deadline` must outlive it.
class WaitLimit {
 public:
  explicit WaitLimit(const Deadline& deadline);
  ~WaitLimit();  // NOLINT(performance-trivially-destructible): it is not with the older abseil.
  WaitLimit(const WaitLimit&) = delete;
  WaitLimit& operator=(const WaitLimit&) = delete;

  // The timeout to give abseil. The wait may end before the deadline, and is then repeated.
  absl::Duration timeout() const { return timeout_; }

 private:
  const absl::Duration timeout_;
};

}  // namespace cairn
