// Compares the speed of one disk with that of two peers, which were tested at the same time
// (decision 0036). Pure.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "cairn/v1/cluster.pb.h"
#include "common/ids.h"

namespace cairn {

// A slow disk reaches at most this part of what each of its peers reaches.
inline constexpr uint64_t kSlowDivisor = 4;
// It has recovered when it reaches this part.
inline constexpr uint64_t kRecoveredDivisor = 3;

// A disk that reaches this is fast enough, however fast its peers are. Zero for an unknown measure.
uint64_t SufficientSpeed(v1::SpeedMeasure measure);

struct TestedDisk {
  ServerId id;
  std::string host;
  v1::SpeedTestResult result;  // It is empty until the disk has reported.
  std::string disk_class{};
};

// A disk is credited with all the work that its device or link did during the test, so a busy one
// does not look slow. A peer is credited with little more than the test itself got, because its
// other work may have been easier.
struct SpeedComparison {
  v1::SpeedMeasure measure = v1::SPEED_NONE;
  uint64_t own = 0;
  uint64_t peers = 0;        // What the slower peer is credited with; 0 if that would be unfair.
  uint64_t peers_total = 0;  // All the work of the slower peer.

  bool IsSlow() const;
  bool HasRecovered() const;
};

// Returns the measures of which all figures are there, the link first. The device of an HDD is not
// compared with an SSD. A link's figure is the best of what the two peers and the disk itself have
// measured, so none of them alone can blame it.
std::vector<SpeedComparison> CompareSpeeds(const TestedDisk& disk,
                                           const std::array<TestedDisk, 2>& peers);

}  // namespace cairn
