// Times for display.
#pragma once

#include <cstdint>
#include <string>

#include "cairn/v1/common.pb.h"
#include "common/clock.h"

namespace cairn {

// "2026-11-26 12:30:05", local.
std::string LocalTime(int64_t seconds);

// "about 40 s", "about 3 min", "about 5 h", "about 2 d", rounded up; "time left unknown" for 0.
std::string TimeLeft(uint64_t seconds);

inline WallTime WallTimeOf(const v1::Time& time) {
  return {time.seconds(), time.nanoseconds()};
}

}  // namespace cairn
