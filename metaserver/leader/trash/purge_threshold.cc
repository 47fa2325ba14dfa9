#include "metaserver/leader/trash/purge_threshold.h"

#include <algorithm>

namespace cairn {
namespace {

// The trash leaves `share` of the least space that live files have left within `window`.
struct ThresholdRule {
  Duration window;
  double share;
};
constexpr ThresholdRule kHealthyRule{std::chrono::hours(1), 0.5};
constexpr ThresholdRule kDegradedRule{std::chrono::minutes(10), 0.9};

}  // namespace

void PurgeThreshold::AddSample(BootTime now, double free, double in_trash) {
  const double sample = minima_.empty() ? free : free + in_trash;
  while (!minima_.empty() && minima_.back().free_without_trash >= sample) minima_.pop_back();
  minima_.push_back({now, sample});
  while (now - minima_.front().time > kHealthyRule.window) minima_.pop_front();
}

PurgeThreshold::Sample PurgeThreshold::Peak() const {
  const double limit = minima_.front().free_without_trash + kTolerance;
  return *std::prev(std::ranges::upper_bound(minima_, limit, {}, &Sample::free_without_trash));
}

double PurgeThreshold::RequiredFree(BootTime now, bool is_degraded) const {
  const ThresholdRule& rule = is_degraded ? kDegradedRule : kHealthyRule;
  const auto least = std::ranges::find_if(
      minima_, [&](const Sample& sample) { return now - sample.time <= rule.window; });
  if (least == minima_.end()) return 1;
  return least->free_without_trash * rule.share;
}

}  // namespace cairn
