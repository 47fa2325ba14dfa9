#include "tests/common/shifted_clocks.h"

#include <sys/syscall.h>
#include <sys/time.h>
#include <unistd.h>

#include <atomic>
#include <ctime>

namespace {
std::atomic<time_t> seconds_ahead{0};
std::atomic<time_t> seconds_suspended{0};
}  // namespace

// These two take the place of the C library's.
extern "C" int clock_gettime(clockid_t id, timespec* now) noexcept {
  const auto result = static_cast<int>(syscall(SYS_clock_gettime, id, now));
  if (id == CLOCK_REALTIME) now->tv_sec += seconds_ahead;
  if (id == CLOCK_BOOTTIME) now->tv_sec += seconds_suspended;
  return result;
}
extern "C" int gettimeofday(timeval* __restrict now, void* __restrict) noexcept {
  timespec exact{};
  const int result = clock_gettime(CLOCK_REALTIME, &exact);
  *now = {exact.tv_sec, exact.tv_nsec / 1000};
  return result;
}

namespace cairn {

WallClockAhead::WallClockAhead(std::chrono::seconds by) {
  seconds_ahead = by.count();
}

WallClockAhead::~WallClockAhead() {
  seconds_ahead = 0;
}

void PretendSuspend(std::chrono::seconds length) {
  seconds_suspended += length.count();
}

}  // namespace cairn
