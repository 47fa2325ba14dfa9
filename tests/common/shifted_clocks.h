// Shifts the clocks that this process reads, those of its libraries included. The machine's clocks
// stay as they are.
#pragma once

#include <chrono>

namespace cairn {

// While it lives, the process reads a wall clock that is ahead of the one by which the kernel ends
// waits. To a wait for a time on the wall clock, that is the same as if the clock were set back
// right after the wait began.
class WallClockAhead {
 public:
  explicit WallClockAhead(std::chrono::seconds by);
  ~WallClockAhead();
  WallClockAhead(const WallClockAhead&) = delete;
  WallClockAhead& operator=(const WallClockAhead&) = delete;
};

// Advances CLOCK_BOOTTIME for good, but not CLOCK_MONOTONIC, as a machine does that sleeps.
void PretendSuspend(std::chrono::seconds length);

}  // namespace cairn
