// The workloads of `cairn bench`. They use only system calls, so they run on any file system.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "common/clock.h"
#include "common/status.h"

namespace cairn {

struct BenchResult {
  std::string workload;
  bool in_bytes = false;  // Otherwise the rate counts operations.
  double per_second = 0;
};

inline constexpr int kBenchWorkloads = 8;

// Is called between operations with the number of workloads that have ended. An error ends the run.
using BenchObserver = std::function<Status(int ended)>;

// Runs all workloads in a new directory inside `parent`, which it removes again. Each gets an equal
// share of `time`, and ends early when it has nothing left to do.
Result<std::vector<BenchResult>> RunWorkloads(const std::string& parent, Duration time,
                                              const BenchObserver& observer);

}  // namespace cairn
