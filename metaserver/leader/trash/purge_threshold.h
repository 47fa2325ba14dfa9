// Lowers the free space that the trash has to leave when live files have filled the cluster, so
// that a removal alone purges nothing (decision 0052).
#pragma once

#include <deque>

#include "common/clock.h"

namespace cairn {

// All figures are fractions of the cluster's capacity. Thread-compatible.
class PurgeThreshold {
 public:
  static constexpr double kTolerance = 0.01;

  struct Sample {
    BootTime time;
    double free_without_trash = 0;
  };

  bool empty() const { return minima_.empty(); }
  // Begins with what an earlier leader has recorded. REQUIRES: empty().
  void Inherit(Sample peak) { minima_.push_back(peak); }
  // Returns the last sample within the tolerance of the lowest. REQUIRES: !empty().
  Sample Peak() const;
  // With nothing inherited, the first sample counts the trash as live files, because it may have
  // been removed just now.
  void AddSample(BootTime now, double free, double in_trash);
  // Returns how much has to stay free. A degraded cluster needs more of it for repairs.
  double RequiredFree(BootTime now, bool is_degraded) const;

 private:
  std::deque<Sample> minima_;  // Each is later and larger than the one before it.
};

}  // namespace cairn
