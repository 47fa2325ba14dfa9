// The recent rates of the cluster, for the dashboard's graphs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>

#include "absl/synchronization/mutex.h"
#include "cairn/v1/monitoring.pb.h"

namespace cairn {

// Thread-safe.
class History {
 public:
  static constexpr size_t kSecondsKept = size_t{15} * 60;
  static constexpr size_t kMinutesKept = size_t{24} * 60;

  // Takes the leader's sample of one second. If the clock was set back, later samples are dropped.
  void Add(const v1::HistorySample& sample);
  // Takes the samples of another metaserver in place of those of the same time or later.
  void Merge(const v1::GetHistoryResponse& other);

  // Returns the later samples. If `time` lies ahead, a clock was set back, and it returns all.
  v1::GetHistoryResponse After(int64_t time) const;
  // Returns the time of the newest sample, or 0.
  int64_t newest() const;

 private:
  using Ring = std::deque<v1::HistorySample>;

  void EndMinute(int64_t end) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  mutable absl::Mutex mu_;
  Ring seconds_ ABSL_GUARDED_BY(mu_);
  Ring minutes_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
