#include "client/chunks/write_width.h"

#include <algorithm>
#include <cmath>

namespace cairn::client {
namespace {

// After such a pause, nothing that was measured counts.
constexpr Duration kWritePause = std::chrono::seconds(1);
// By these shares one interval, and the average of several, may differ from the wide rate.
constexpr double kIntervalTolerance = 0.3;
constexpr double kAverageTolerance = 0.08;
constexpr int kIntervalsOfAverage = 4;

}  // namespace

void WriteWidth::NoteAcknowledged(uint64_t bytes, BootTime now) {
  if (now - last_acknowledged_ > kWritePause) {
    *this = WriteWidth();
    interval_began_ = now;
  } else {
    bytes_ += bytes;
  }
  last_acknowledged_ = now;
  const std::chrono::duration<double> time = now - interval_began_;
  if (time < kInterval) return;
  const double rate = static_cast<double>(bytes_) / time.count();
  interval_began_ = now;
  bytes_ = 0;
  ++intervals_;
  is_narrow_ ? EndNarrowInterval(rate) : EndWideInterval(rate);
}

void WriteWidth::EndWideInterval(double rate) {
  wide_rate_ += (rate - wide_rate_) / std::clamp(intervals_ - 1, 1, kIntervalsOfAverage);
  if (intervals_ < wide_intervals_) return;
  is_narrow_ = true;
  intervals_ = 0;
}

// A higher rate counts like a lower one, because it shows that the own link was not the limit.
void WriteWidth::EndNarrowInterval(double rate) {
  narrow_rate_ += (rate - narrow_rate_) / std::min(intervals_, kIntervalsOfAverage);
  const auto differs = [this](double narrow, double share) {
    return std::abs(narrow - wide_rate_) > share * wide_rate_;
  };
  const bool has_failed =
      differs(rate, kIntervalTolerance) ||
      (intervals_ >= kIntervalsOfAverage && differs(narrow_rate_, kAverageTolerance));
  if (!has_failed && intervals_ < kMaxNarrowIntervals) return;
  const bool has_lasted = intervals_ > 2 * kIntervalsOfAverage;
  wide_intervals_ =
      has_lasted ? kMinWideIntervals : std::min(2 * wide_intervals_, kMaxWideIntervals);
  is_narrow_ = false;
  intervals_ = 0;
}

}  // namespace cairn::client
