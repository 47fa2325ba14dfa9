// Measures how fast a mount's transfers complete. Its limits on queues derive from that rate.
#pragma once

#include <algorithm>
#include <chrono>
#include <cmath>
#include <cstdint>

#include "common/clock.h"

namespace cairn::client {

// The rate is the number of bytes completed in about the last busy second. It is never extrapolated
// from a shorter time, so a burst that a token bucket lets through does not look like a fast link.
// Thread-compatible.
class ThroughputMeter {
 public:
  explicit ThroughputMeter(uint64_t bytes_per_second = 0)
      : rate_(static_cast<double>(bytes_per_second)) {}

  // A transfer starts while none is in flight. Idle time does not count.
  void Resume(BootTime now) { counted_until_ = now; }

  // The rate falls only if the path `is_saturated`: light use says nothing about its capacity.
  void Add(uint64_t bytes, BootTime now, bool is_saturated) {
    const std::chrono::duration<double> time = std::max(now - counted_until_, Duration(1));
    counted_until_ = now;
    const double change =
        (static_cast<double>(bytes) / time.count() - rate_) * -std::expm1(-time.count());
    if (is_saturated || change > 0) rate_ += change;
    if (is_saturated) saturated_seconds_ += time.count();
  }

  // Until then the rate mostly reflects its initial value.
  bool has_settled() const { return saturated_seconds_ >= 1.5; }
  uint64_t bytes_per_second() const { return static_cast<uint64_t>(rate_); }
  uint64_t BytesIn(std::chrono::duration<double> time) const {
    return static_cast<uint64_t>(rate_ * time.count());
  }

 private:
  double rate_;
  double saturated_seconds_ = 0;
  BootTime counted_until_;
};

}  // namespace cairn::client
