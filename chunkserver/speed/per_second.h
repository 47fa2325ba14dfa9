// Turns a count into a rate.
#pragma once

#include <algorithm>
#include <cstdint>

#include "common/clock.h"

namespace cairn {

inline uint64_t PerSecond(uint64_t count, Duration time) {
  constexpr double kHighestRate = 1e18;  // A count may come from outside.
  const double seconds = std::max(std::chrono::duration<double>(time).count(), 1e-6);
  return static_cast<uint64_t>(std::min(static_cast<double>(count) / seconds, kHighestRate));
}

}  // namespace cairn
