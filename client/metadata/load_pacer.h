// Slows the writers of files that are to be coded, so that the moves keep up before the disks fill.
// The leader sets the rate with each renewal of the session (decision 0071).
#pragma once

#include <absl/synchronization/mutex.h>

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "common/await.h"
#include "common/clock.h"

namespace cairn::client {

// Thread-safe. Its lock is a leaf.
class LoadPacer {
 public:
  // So much may be written at once, in terms of the rate.
  static constexpr std::chrono::duration<double> kBurst{0.25};
  static constexpr Duration kLoadLingers = std::chrono::seconds(2);

  explicit LoadPacer(const Clock& clock) : clock_(clock) {}

  // 0 ends the limit.
  void SetRate(uint64_t bytes_per_second) {
    absl::MutexLock lock(&mu_);
    Refill();
    rate_ = static_cast<double>(bytes_per_second);
    ++changes_;
  }

  bool is_loading() const {
    absl::MutexLock lock(&mu_);
    return clock_.Now() < loads_until_;
  }

  // Returns true and counts the bytes if they may be buffered now.
  bool TryTake(uint64_t size_bytes) {
    absl::MutexLock lock(&mu_);
    Refill();
    loads_until_ = refilled_ + kLoadLingers;
    if (credit_ < 0) return false;
    if (rate_ > 0) credit_ -= static_cast<double>(size_bytes);
    return true;
  }

  // Waits until another try is worthwhile.
  void Await() {
    absl::MutexLock lock(&mu_);
    if (rate_ == 0) return;
    const std::chrono::duration<double> debt(-credit_ / rate_);
    const auto has_changed = [this, seen = changes_]()
                                 ABSL_SHARED_LOCKS_REQUIRED(mu_) { return changes_ != seen; };
    AwaitUntil(mu_, has_changed,
               Deadline::After(std::chrono::ceil<Duration>(std::min(debt, kBurst))));
  }

 private:
  void Refill() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    const BootTime now = clock_.Now();
    const std::chrono::duration<double> passed = now - refilled_;
    credit_ = rate_ == 0 ? 0 : std::min(credit_ + (passed.count() * rate_), kBurst.count() * rate_);
    refilled_ = now;
  }

  const Clock& clock_;
  mutable absl::Mutex mu_;
  double rate_ ABSL_GUARDED_BY(mu_) = 0;
  double credit_ ABSL_GUARDED_BY(mu_) = 0;  // In bytes.
  BootTime refilled_ ABSL_GUARDED_BY(mu_);
  BootTime loads_until_ ABSL_GUARDED_BY(mu_);
  uint64_t changes_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace cairn::client
