#include "common/periodic_thread.h"

#include <algorithm>
#include <utility>

#include "common/await.h"

namespace cairn {

void PeriodicThread::Start(const std::string& name, Duration period, std::function<void()> tick) {
  SetPeriod(period);
  thread_ = Thread(name, [this, tick = std::move(tick)] {
    while (WaitForTick()) tick();
  });
}

void PeriodicThread::SetPeriod(Duration period) {
  absl::MutexLock lock(&mu_);
  period_ = period;
}

void PeriodicThread::TickWithin(Duration delay) {
  const BootTime latest = SystemClock().Now() + delay;
  absl::MutexLock lock(&mu_);
  next_tick_ = std::min(next_tick_, latest);
}

void PeriodicThread::Stop() {
  {
    absl::MutexLock lock(&mu_);
    stopping_ = true;
  }
  thread_.Join();
}

bool PeriodicThread::WaitForTick() {
  absl::MutexLock lock(&mu_);
  next_tick_ = std::min(next_tick_, SystemClock().Now() + period_);
  BootTime planned = kNever;
  const auto changed = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return next_tick_ != planned || stopping_;
  };
  while (next_tick_ != planned && !stopping_) {
    planned = next_tick_;
    AwaitUntil(mu_, changed, Deadline::After(planned - SystemClock().Now()));
  }
  next_tick_ = kNever;
  return !stopping_;
}

}  // namespace cairn
