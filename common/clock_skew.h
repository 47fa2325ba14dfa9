// When the wall clocks of two servers differ by enough to tell an operator. Leases do not depend on
// them; file times, token lifetimes and the validity of certificates do.
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <string>

namespace cairn {

// This is far above the time that a message may spend on its way.
inline constexpr int64_t kMaxClockSkewSeconds = 30;

// Both times may come from the network, so they are clamped before they are subtracted.
inline int64_t SecondsAhead(int64_t seconds, int64_t leader_seconds) {
  constexpr int64_t kLimit = INT64_MAX / 2;
  return std::clamp(seconds, -kLimit, kLimit) - std::clamp(leader_seconds, -kLimit, kLimit);
}

inline bool IsClockSkewed(int64_t ahead_seconds) {
  return std::abs(ahead_seconds) > kMaxClockSkewSeconds;
}

inline std::string ClockSkewText(int64_t ahead_seconds) {
  return fmt::format("its clock is {} s {} the leading metaserver's; run NTP on both",
                     std::abs(ahead_seconds), ahead_seconds > 0 ? "ahead of" : "behind");
}

}  // namespace cairn
