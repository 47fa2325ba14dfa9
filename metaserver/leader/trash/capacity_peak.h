// A disk reports a chunk that it is deleting as neither stored nor free, so the capacity dips
// for some seconds after a purge or a move. That space must not be taken from the trash.
#pragma once

#include <algorithm>
#include <deque>

#include "common/clock.h"

namespace cairn {

// Thread-compatible.
class CapacityPeak {
 public:
  static constexpr Duration kWindow = std::chrono::seconds(30);

  // Returns the missing bytes that the dip does not explain. The capacity of a busy cluster always
  // varies, so a shortage that outlasts the window counts in full.
  double LastingPartOf(BootTime now, double capacity_bytes, double missing_bytes) {
    if (missing_bytes == 0 || maxima_.empty()) last_sufficient_ = now;
    while (!maxima_.empty() && maxima_.back().capacity_bytes <= capacity_bytes) maxima_.pop_back();
    maxima_.push_back({now, capacity_bytes});
    while (now - maxima_.front().time > kWindow) maxima_.pop_front();
    if (now - last_sufficient_ > kWindow) return missing_bytes;
    return std::max(0.0, missing_bytes - (maxima_.front().capacity_bytes - capacity_bytes));
  }

 private:
  struct Sample {
    BootTime time;
    double capacity_bytes = 0;
  };

  BootTime last_sufficient_{};
  std::deque<Sample> maxima_;  // Each is later and smaller than the one before it.
};

}  // namespace cairn
