// Measures the kernel's requests, for the mount's metrics and its reports to the leader.
#pragma once

#include <sys/uio.h>

#include <cstdint>
#include <span>

#include "common/clock.h"
#include "common/ids.h"
#include "monitoring/activity_counter.h"
#include "monitoring/metrics.h"

namespace cairn::fuse {

// What the kernel answers from its own cache never arrives here. Thread-safe.
class RequestMeter {
 public:
  RequestMeter();

  // REQUIRES: `reply` begins with a fuse_out_header.
  void Record(uint32_t opcode, InodeId inode, Duration duration, std::span<const iovec> reply);

  v1::ActivityReport Report() { return activity_.Report(); }
  void Collect(Scrape& scrape) const;

 private:
  const SystemClock clock_{};
  OperationMetrics requests_;
  ActivityCounter activity_{clock_};
};

}  // namespace cairn::fuse
