#include "common/wait_limit.h"

#include <algorithm>

#include "common/cancellation.h"

#ifdef CAIRN_ABSEIL_WAITS_BY_WALL_CLOCK
#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>

#include "absl/synchronization/internal/per_thread_sem.h"
#include "absl/synchronization/internal/waiter.h"
#endif

namespace cairn {
namespace {

// CLOCK_MONOTONIC stands still while the machine sleeps, deadlines do not: they are looked at again
// after this. So that idle threads do not wake every second, a long wait may instead end late by a
// sixtieth of its length, and at most by a minute.
constexpr Duration kLeastSleepLimit = std::chrono::seconds(1);

Duration NextSleep(const Deadline& deadline) {
  const Duration left = deadline.Left();
  if (IsUnlimited(left) && Cancellation::OfThread() != nullptr) return kLeastSleepLimit;
  return std::min(left, std::clamp<Duration>(left / 60, kLeastSleepLimit, std::chrono::minutes(1)));
}

}  // namespace
}  // namespace cairn

#ifndef CAIRN_ABSEIL_WAITS_BY_WALL_CLOCK

namespace cairn {

WaitLimit::WaitLimit(const Deadline& deadline) : timeout_(absl::FromChrono(NextSleep(deadline))) {}

WaitLimit::~WaitLimit() = default;

}  // namespace cairn

#else

// Each thread sleeps on a semaphore of its own whenever it waits for a mutex of abseil. Abseil lets
// a program bring its own (absl/synchronization/internal/per_thread_sem.h declares it, the library
// defines it weakly). This one counts time on CLOCK_MONOTONIC, for whoever waits in this process:
// gRPC's timers do too.
namespace cairn {
namespace {

using absl::synchronization_internal::KernelTimeout;
using absl::synchronization_internal::Waiter;

thread_local const Deadline* limit_of_wait = nullptr;

Deadline EndOf(KernelTimeout timeout) {
  if (limit_of_wait != nullptr) return *limit_of_wait;
  const timespec end = timeout.MakeAbsTimespec();
  const WallTime now = SystemClock().WallNow();
  return Deadline::After(std::chrono::seconds(end.tv_sec - now.seconds) +
                         std::chrono::nanoseconds(end.tv_nsec - int64_t{now.nanoseconds}));
}

// What the library's half of the semaphore, which wakes, counts up.
std::atomic<int32_t>& CountOfThisThread() {
  static_assert(ABSL_WAITER_MODE == ABSL_WAITER_MODE_FUTEX &&
                sizeof(Waiter) == sizeof(std::atomic<int32_t>));
  auto* self = absl::synchronization_internal::GetOrCreateCurrentThreadIdentity();
  return *reinterpret_cast<std::atomic<int32_t>*>(self->waiter_state.data);
}

bool Take(std::atomic<int32_t>& count) {
  int32_t seen = count.load(std::memory_order_relaxed);
  while (seen != 0) {
    if (count.compare_exchange_weak(seen, seen - 1, std::memory_order_acquire,
                                    std::memory_order_relaxed)) {
      return true;
    }
  }
  return false;
}

// May end early. A null `at_most` is for ever.
void SleepWhileZero(std::atomic<int32_t>& count, const timespec* at_most) {
  syscall(SYS_futex, &count, FUTEX_WAIT_PRIVATE, 0, at_most, nullptr, 0);
}

}  // namespace

WaitLimit::WaitLimit(const Deadline& deadline) : timeout_(absl::FromChrono(deadline.Left())) {
  limit_of_wait = &deadline;
}

WaitLimit::~WaitLimit() {
  limit_of_wait = nullptr;
}

}  // namespace cairn

// False: the time is up.
extern "C" __attribute__((visibility("default"))) bool ABSL_INTERNAL_C_SYMBOL(
    AbslInternalPerThreadSemWait)(absl::synchronization_internal::KernelTimeout timeout) {
  std::atomic<int32_t>& count = cairn::CountOfThisThread();
  if (!timeout.has_timeout()) {
    while (!cairn::Take(count)) cairn::SleepWhileZero(count, nullptr);
    return true;
  }
  const cairn::Deadline end = cairn::EndOf(timeout);
  while (!cairn::Take(count)) {
    const cairn::Duration left = cairn::NextSleep(end);
    if (left == cairn::Duration::zero()) return false;
    const timespec at_most{left.count() / 1'000'000'000, left.count() % 1'000'000'000};
    cairn::SleepWhileZero(count, &at_most);
  }
  return true;
}

#endif  // CAIRN_ABSEIL_WAITS_BY_WALL_CLOCK
