// Ranks mounts, directories and disks by how busy they are.
#pragma once

#include "cairn/v1/monitoring.pb.h"

namespace cairn {

// An operation costs about as much as moving 64 KiB.
inline double ActivityLoad(double operations, double bytes) {
  return operations + bytes / 65536;
}

inline double ActivityLoad(const v1::ActivityRates& rates) {
  return ActivityLoad(rates.operations_per_second(),
                      rates.read_bytes_per_second() + rates.written_bytes_per_second());
}

}  // namespace cairn
