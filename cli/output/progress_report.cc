#include "cli/output/progress_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>
#include <vector>

#include "cli/output/quantities.h"

namespace cairn {
namespace {

constexpr Duration kProgressSample = std::chrono::milliseconds(200);
constexpr Duration kProgressWindow = std::chrono::seconds(10);
constexpr Duration kJsonInterval = std::chrono::seconds(1);
constexpr uint64_t kPercentPerMark = 5;

std::string AmountText(const ProgressStep& step, uint64_t amount) {
  return step.unit == "bytes" ? FormatBytes(amount) : fmt::format("{} {}", amount, step.unit);
}

std::string StepText(const ProgressStep& step, uint64_t per_second, uint64_t seconds_left) {
  std::vector<std::string> parts;
  if (step.total > 0) {
    // The total may be an estimate, and the step has not ended while it is shown.
    const double share = static_cast<double>(step.done) / static_cast<double>(step.total);
    parts.push_back(PercentBar(static_cast<uint64_t>(std::min(100 * share, 99.0))));
  }
  parts.push_back(AmountText(step, step.done));
  if (step.unit != "seconds") parts.push_back(AmountText(step, per_second) + "/s");
  if (step.total > 0) {
    const bool is_bound = step.may_end_early && seconds_left > 0;
    parts.push_back(TimeLeft(seconds_left) + (is_bound ? " at most" : ""));
  }
  return fmt::format("{}: {}", step.what, fmt::join(parts, ", "));
}

}  // namespace

std::string PercentBar(uint64_t percent) {
  const uint64_t marks = std::min<uint64_t>(percent, 100) / kPercentPerMark;
  return fmt::format("[{}{}] {} %", std::string(marks, '#'),
                     std::string(100 / kPercentPerMark - marks, '-'), percent);
}

ProgressReport::ProgressReport(const Console& console, const Clock& clock, bool json)
    : errors_{console.err, console.err},
      clock_(clock),
      json_(json),
      line_(errors_, clock, console.err_is_terminal && !json),
      next_print_(clock.Now() + kSilentTime) {}

void ProgressReport::Show(const ProgressStep& step) {
  const BootTime now = clock_.Now();
  if (!recent_.empty() && (step.what != what_ || step.done < recent_.back().second))
    recent_.clear();
  if (!recent_.empty() && now - recent_.back().first < kProgressSample) return;
  what_ = step.what;
  recent_.emplace_back(now, step.done);
  while (recent_.size() > 2 && now - recent_.front().first > kProgressWindow) recent_.pop_front();
  if (now < next_print_) return;
  if (json_) next_print_ = now + kJsonInterval;
  Print(step);
}

double ProgressReport::RateOf(const ProgressStep& step) const {
  if (step.unit == "seconds") return 1;
  const std::chrono::duration<double> time = recent_.back().first - recent_.front().first;
  const auto moved = static_cast<double>(step.done - recent_.front().second);
  return moved > 0 ? moved / time.count() : 0;
}

void ProgressReport::Print(const ProgressStep& step) {
  const double rate = RateOf(step);
  const auto left = static_cast<double>(step.total - std::min(step.total, step.done));
  const auto seconds_left = rate > 0 ? static_cast<uint64_t>(std::ceil(left / rate)) : 0;
  const auto per_second = static_cast<uint64_t>(std::llround(rate));
  if (json_) {
    PrintJson({{"progress", step.what},
               {"unit", step.unit},
               {"done", std::to_string(step.done)},
               {"total", std::to_string(step.total)},
               {"per_second", std::to_string(per_second)},
               {"seconds_left", std::to_string(seconds_left)}},
              errors_);
    errors_.out.flush();
    return;
  }
  line_.Show(StepText(step, per_second, seconds_left));
}

}  // namespace cairn
