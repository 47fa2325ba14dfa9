// Counts the operations, bytes and latency of a mount or a disk, for its reports to the leader.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/common.pb.h"
#include "cairn/v1/monitoring.pb.h"
#include "common/clock.h"
#include "common/ids.h"
#include "monitoring/latency_histogram.h"

namespace cairn {

// A report names at most this many inodes, the busiest ones.
inline constexpr int kMaxReportedInodes = 512;

// Adds the rates of `counts`, which were counted during `interval_ms`, to `rates`.
void AddRates(const v1::ActivityCounts& counts, uint32_t interval_ms, v1::ActivityRates& rates);

// Returns nothing for a report from a release before 0.4.
std::optional<v1::CallLatency> LatencyOf(const v1::ActivityReport& report);

// Thread-safe.
class ActivityCounter {
 public:
  static constexpr Duration kShortestInterval = std::chrono::milliseconds(900);

  explicit ActivityCounter(const Clock& clock) : clock_(clock), began_(clock.Now()) {}

  // Counts one operation. `inode` may be 0.
  void Count(InodeId inode, uint64_t read_bytes, uint64_t written_bytes);
  // Records the latency of completed operations, independently of Count().
  void CountLatency(Duration latency);
  void CountLatencies(const LatencyHistogram& latencies);
  // Ends the current interval and reports it. If that would be shorter than kShortestInterval, it
  // reports the one before again. The caller sets waiting_calls and oldest_wait_us.
  v1::ActivityReport Report();
  // Returns the counts since the start.
  v1::ActivityCounts Total() const;

 private:
  // Further inodes of one interval count only in the sums.
  static constexpr size_t kMaxCountedInodes = 8192;

  struct Counts {
    uint64_t operations = 0;
    uint64_t read_bytes = 0;
    uint64_t written_bytes = 0;

    void Add(uint64_t read, uint64_t written);
    v1::ActivityCounts ToProto() const;
  };
  void EndInterval(BootTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const Clock& clock_;
  mutable absl::Mutex mu_;
  Counts total_ ABSL_GUARDED_BY(mu_);
  BootTime began_ ABSL_GUARDED_BY(mu_);
  Counts recent_ ABSL_GUARDED_BY(mu_);
  LatencyHistogram latencies_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<InodeId, Counts> by_inode_ ABSL_GUARDED_BY(mu_);
  v1::ActivityReport last_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
