// Records what the request that a thread serves is waiting for (decision 0064).
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

namespace cairn {

// A nested wait replaces the cause only if its own is listed later.
enum class WaitCause : uint8_t { kNone, kChunkserver, kMetaserver, kQuota, kSampling };

struct CallTrace {
  static const std::shared_ptr<CallTrace>& OfThread() {
    thread_local const auto kTrace = std::make_shared<CallTrace>();
    return kTrace;
  }
  void Reset() { waits = retries = 0; }

  std::atomic<WaitCause> cause{WaitCause::kNone};  // Other threads may read only this.
  uint32_t waits = 0;
  uint32_t retries = 0;
};

class ScopedWait {
 public:
  explicit ScopedWait(WaitCause cause) {
    ++trace_.waits;
    if (cause > outer_) trace_.cause.store(cause, std::memory_order_relaxed);
  }
  ~ScopedWait() { trace_.cause.store(outer_, std::memory_order_relaxed); }
  ScopedWait(const ScopedWait&) = delete;
  ScopedWait& operator=(const ScopedWait&) = delete;

 private:
  CallTrace& trace_ = *CallTrace::OfThread();
  const WaitCause outer_ = trace_.cause.load(std::memory_order_relaxed);
};

}  // namespace cairn
