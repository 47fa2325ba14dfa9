// Lowers the free space that the trash has to leave when live files have filled the cluster, so
// that a removal alone purges nothing (decision 0052). It is soft state of the leader.
#pragma once

#include <deque>

#include "common/clock.h"

namespace cairn {

// All figures are fractions of the cluster's capacity. Thread-compatible.
class PurgeThreshold {
 public:
  // The first sample counts the trash as live files, because it may have been removed just now.
  void AddSample(BootTime now, double free, double in_trash);
  // Returns how much has to stay free. A degraded cluster needs more of it for repairs.
  double RequiredFree(BootTime now, bool is_degraded) const;

 private:
  struct Sample {
    BootTime time;
    double free_without_trash = 0;
  };

  std::deque<Sample> minima_;  // Each is later and larger than the one before it.
};

}  // namespace cairn
