// A histogram of durations with logarithmic buckets.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>

#include "common/clock.h"

namespace cairn {

// It has four buckets per power of two, from a microsecond to two minutes, and never allocates.
// Thread-compatible.
class LatencyHistogram {
 public:
  // A negative duration counts as zero.
  void Add(Duration latency) {
    latency = std::max(latency, Duration::zero());
    ++buckets_[BucketOf(static_cast<uint64_t>(latency / std::chrono::microseconds(1)))];
    ++count_;
    total_ += latency;
    max_ = std::max(max_, latency);
  }

  void Merge(const LatencyHistogram& other) {
    for (size_t i = 0; i < kBuckets; ++i) buckets_[i] += other.buckets_[i];
    count_ += other.count_;
    total_ += other.total_;
    max_ = std::max(max_, other.max_);
  }

  uint64_t count() const { return count_; }
  Duration total() const { return total_; }
  Duration max() const { return max_; }

  // Returns an upper bound for `fraction` (0 to 1) of the samples, or zero if there are none. It
  // never exceeds max(). Within the range of the buckets it is at most 25 % or 1 us too high.
  Duration Percentile(double fraction) const {
    const double rank = std::max(1.0, fraction * static_cast<double>(count_));
    uint64_t seen = 0;
    for (size_t i = 0; i + 1 < kBuckets; ++i) {
      seen += buckets_[i];
      if (static_cast<double>(seen) >= rank) return std::min(StartOf(i + 1), max_);
    }
    return max_;
  }

 private:
  static constexpr size_t kBuckets = 105;  // The last one has no upper limit.

  static size_t BucketOf(uint64_t microseconds) {
    const auto shift = static_cast<size_t>(std::bit_width(microseconds >> 3));
    return std::min<size_t>((4 * shift) + (microseconds >> shift), kBuckets - 1);
  }
  static Duration StartOf(size_t bucket) {
    return std::chrono::microseconds(bucket < 4 ? bucket : (4 + bucket % 4) << (bucket / 4 - 1));
  }

  std::array<uint64_t, kBuckets> buckets_{};
  uint64_t count_ = 0;
  Duration total_{0};
  Duration max_{0};
};

}  // namespace cairn
