#include "common/periodic_thread.h"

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

void PeriodicThread::Wake() {
  absl::MutexLock lock(&mu_);
  woken_ = true;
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
  const auto early = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return woken_ || stopping_; };
  AwaitUntil(mu_, early, Deadline::After(period_));
  woken_ = false;
  return !stopping_;
}

}  // namespace cairn
