#include "client/chunks/write_width.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace cairn::client {
namespace {

// After such a pause in the writes nothing that was measured counts, and after one in the small
// reads nobody is waiting.
constexpr Duration kWidthPause = std::chrono::seconds(1);
// By these shares one interval, and the average of several, may differ from the wide rate.
constexpr double kIntervalTolerance = 0.5;
constexpr double kAverageTolerance = 0.2;
constexpr int kIntervalsOfAverage = 4;

}  // namespace

void WriteWidth::Begin(bool is_narrow, BootTime now) {
  is_narrow_ = is_narrow;
  intervals_ = 0;
  interval_began_ = now;
  bytes_ = 0;
}

void WriteWidth::NoteAcknowledged(uint64_t bytes, BootTime now) {
  bytes_ += bytes;
  if (now - std::exchange(last_acknowledged_, now) > kWidthPause) {
    wide_intervals_ = kMinWideIntervals;
    return Begin(/*is_narrow=*/false, now);
  }
  const bool has_readers = now - last_small_read_ < kWidthPause;
  if (is_narrow_ && !has_readers) return Begin(/*is_narrow=*/false, now);
  if (!is_narrow_ && has_readers && intervals_ >= wide_intervals_) {
    return Begin(/*is_narrow=*/true, now);
  }
  const std::chrono::duration<double> time = now - interval_began_;
  if (time < kInterval) return;
  const double rate = static_cast<double>(std::exchange(bytes_, 0)) / time.count();
  interval_began_ = now;
  intervals_ = std::min(intervals_ + 1, std::max(kMaxWideIntervals, kMaxNarrowIntervals));
  if (is_narrow_) return EndNarrowInterval(rate, now);
  wide_rate_ += (rate - wide_rate_) / std::clamp(intervals_ - 1, 1, kIntervalsOfAverage);
}

// A higher rate counts like a lower one, because it shows that the own link was not the limit.
void WriteWidth::EndNarrowInterval(double rate, BootTime now) {
  narrow_rate_ += (rate - narrow_rate_) / std::min(intervals_, kIntervalsOfAverage);
  const auto differs = [this](double narrow, double share) {
    return std::abs(narrow - wide_rate_) > share * wide_rate_;
  };
  const bool is_far_off = differs(rate, kIntervalTolerance);
  const bool has_failed =
      is_far_off || (intervals_ >= kIntervalsOfAverage && differs(narrow_rate_, kAverageTolerance));
  if (!has_failed && intervals_ < kMaxNarrowIntervals) return;
  if (has_failed && !is_far_off && narrow_rate_ < wide_rate_ && narrow_eighths_ < kMostEighths) {
    ++narrow_eighths_;
    return Begin(/*is_narrow=*/true, now);
  }
  if (!has_failed) narrow_eighths_ = std::max(narrow_eighths_ - 1, kFewestEighths);
  const bool has_lasted = intervals_ > 2 * kIntervalsOfAverage;
  wide_intervals_ =
      has_lasted ? kMinWideIntervals : std::min(2 * wide_intervals_, kMaxWideIntervals);
  Begin(/*is_narrow=*/false, now);
}

}  // namespace cairn::client
