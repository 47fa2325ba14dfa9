// The write rates of the mounts that use each disk. A mount compares its own rate with their mean,
// and adjusts its window towards an equal share (decision 0053).
#pragma once

#include <cstdint>
#include <span>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/chunk.pb.h"
#include "common/clock.h"
#include "common/ids.h"

namespace cairn {

// The rates are hints, on which no promise depends. Thread-safe.
class WriterRates {
 public:
  static constexpr Duration kLifetime = std::chrono::seconds(2);
  // A mount that is this many times slower than the mean is starting, or waits for a failing disk.
  static constexpr uint64_t kOutlierRatio = 8;

  // A write has arrived at this disk, from its mount or from another member.
  void NoteWrite(const v1::WriteChunkRequest& write, BootTime now);
  // Another disk has reported its own load.
  void NotePeer(ServerId server, const v1::WriterLoad& load);

  // Outliers are left out. No rate counts as more than 5/4 of the lowest, so that many fast mounts
  // cannot hide one that starves.
  v1::WriterLoad OwnLoad() const;
  // Returns the lowest mean of this disk and `others` in KiB/s, or 0 if no mounts compete.
  uint32_t MeanWith(std::span<const ServerId> others) const;

 private:
  struct Writer {
    uint32_t rate_kib = 0;
    BootTime heard;
  };

  mutable absl::Mutex mu_;
  absl::flat_hash_map<uint64_t, Writer> by_session_ ABSL_GUARDED_BY(mu_);
  BootTime next_expiry_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<ServerId, v1::WriterLoad> peers_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
