#include "metaserver/leader/retained/paced_scan.h"

#include <algorithm>

namespace cairn {
namespace {

constexpr Duration kShortestScanRest = std::chrono::seconds(3);
constexpr Duration kLongestScanRest = std::chrono::hours(1);
constexpr int kScanRestPerWork = 50;
constexpr int kUrgentRestPerWork = 3;

}  // namespace

PacedScan::PacedScan(ReplicatedState& state, TaskScheduler& tasks, std::string name,
                     std::function<Status()> pass)
    : state_(state),
      clock_(tasks.clock()),
      tasks_(tasks),
      task_(tasks.Add(std::move(name), {.scope = TaskScope::kOnDemand, .retry = kUntilWoken},
                      [this, body = std::move(pass)] { return Run(body); })) {}

Result<Duration> PacedScan::Run(const std::function<Status()>& pass) {
  const BootTime began = clock_.Now();
  const Status status = pass();
  absl::MutexLock lock(&mu_);
  is_running_ = false;
  if (!status.ok()) scanned_index_ = 0;
  ended_ = clock_.Now();
  // One pass that a stalled server has held up must not delay the next.
  const Duration took = ended_ - began - std::exchange(waited_, {});
  worked_ = std::min(took, std::exchange(last_took_, took));
  if (status.code() != ErrorCode::kBusy) RETURN_IF_ERROR(status);
  return kUntilWoken;
}

void PacedScan::Tick(const v1::StateRecord& state) {
  absl::MutexLock lock(&mu_);
  latest_index_ = state.applied_index();
  if (latest_index_ != scanned_index_) WakeAfterRest(kShortestScanRest, kScanRestPerWork);
}

void PacedScan::Hurry() {
  absl::MutexLock lock(&mu_);
  WakeAfterRest(Duration::zero(), kUrgentRestPerWork);
}

void PacedScan::WakeAfterRest(Duration shortest, int factor) {
  const Duration rest = std::clamp(worked_ * factor, shortest, kLongestScanRest);
  if (is_running_ || clock_.Now() < ended_ + rest) return;
  is_running_ = true;
  scanned_index_ = latest_index_;
  task_.Wake();
}

}  // namespace cairn
