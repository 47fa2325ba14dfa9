// A disk reports a chunk that it is deleting as neither stored nor free, so the capacity dips
// for some seconds after a purge or a move. That space must not be taken from the trash.
#pragma once

#include <deque>

#include "common/clock.h"

namespace cairn {

// Thread-compatible.
class CapacityPeak {
 public:
  static constexpr Duration kWindow = std::chrono::seconds(30);

  // Returns how far the capacity is below its highest value within the window.
  double MeasureDip(BootTime now, double capacity_bytes) {
    while (!maxima_.empty() && maxima_.back().capacity_bytes <= capacity_bytes) maxima_.pop_back();
    maxima_.push_back({now, capacity_bytes});
    while (now - maxima_.front().time > kWindow) maxima_.pop_front();
    return maxima_.front().capacity_bytes - capacity_bytes;
  }

 private:
  struct Sample {
    BootTime time;
    double capacity_bytes = 0;
  };

  std::deque<Sample> maxima_;  // Each is later and smaller than the one before it.
};

}  // namespace cairn
