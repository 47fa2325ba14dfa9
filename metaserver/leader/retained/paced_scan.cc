#include "metaserver/leader/retained/paced_scan.h"

#include <algorithm>

#include "common/logging.h"

namespace cairn {
namespace {

constexpr Duration kShortestScanRest = std::chrono::seconds(3);
constexpr Duration kLongestScanRest = std::chrono::hours(1);
constexpr int kScanRestPerWork = 50;
constexpr int kUrgentRestPerWork = 3;

}  // namespace

void PacedScan::Start(const std::string& name, std::function<Status()> pass) {
  thread_.Start(name, std::chrono::hours(24 * 365), [this, name, pass = std::move(pass)] {
    const BootTime began = clock_.Now();
    const Status status = pass();
    if (!status.ok()) LOG_DEBUG("scan will be repeated name={} cause=\"{}\"", name, status);
    absl::MutexLock lock(&mu_);
    is_running_ = false;
    if (!status.ok()) scanned_index_ = 0;
    ended_ = clock_.Now();
    // One pass that a stalled server has held up must not delay the next.
    const Duration took = ended_ - began - std::exchange(waited_, {});
    worked_ = std::min(took, std::exchange(last_took_, took));
  });
}

void PacedScan::Stop() {
  is_stopped_ = true;
  thread_.Stop();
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
  thread_.Wake();
}

}  // namespace cairn
