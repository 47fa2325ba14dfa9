// How much room the disks of a cluster have, and how much of it Cairn takes.
#pragma once

#include <cstdint>

#include "cairn/v1/admin.pb.h"

namespace cairn {

// All figures count every copy.
struct SpaceSum {
  uint64_t total_bytes = 0;
  uint64_t stored_bytes = 0;  // Cairn's chunks.
  uint64_t available_bytes = 0;

  void Add(const v1::ChunkserverStatus& disk) {
    total_bytes += disk.total_bytes();
    stored_bytes += disk.stored_bytes();
    available_bytes += disk.available_bytes();
  }
};

// Adds up the disks that are up. REQUIRES: `status` comes from the leader.
inline SpaceSum SumSpace(const v1::GetStatusResponse& status) {
  SpaceSum sum;
  for (const v1::ChunkserverStatus& disk : status.chunkservers()) {
    if (disk.up()) sum.Add(disk);
  }
  return sum;
}

}  // namespace cairn
