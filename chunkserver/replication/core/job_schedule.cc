#include "chunkserver/replication/core/job_schedule.h"

#include <algorithm>
#include <utility>

namespace cairn {
namespace {

constexpr Duration kFirstRetry = std::chrono::milliseconds(10);
constexpr Duration kLongestRetry = std::chrono::seconds(1);
constexpr int kMostDoublings = 8;

}  // namespace

bool JobSchedule::Request() {
  requested_ = true;
  failures_ = 0;
  return !std::exchange(running_, true);
}

std::optional<Duration> JobSchedule::End(bool ok) {
  if (!ok) {
    const Duration delay = std::min(kFirstRetry * (1 << failures_), kLongestRetry);
    failures_ = std::min(failures_ + 1, kMostDoublings);
    return delay;
  }
  if (requested_) return Duration::zero();
  running_ = false;
  return std::nullopt;
}

}  // namespace cairn
