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

  // A write has arrived at this disk, from its mount or from another member.
  void NoteWrite(const v1::WriteChunkRequest& write, BootTime now);
  // Another disk has reported its own load.
  void NotePeer(ServerId server, const v1::WriterLoad& load);

  v1::WriterLoad OwnLoad() const;
  // Returns the mean over this disk and `others` in KiB/s, or 0 if no mounts compete for any.
  uint32_t MeanWith(std::span<const ServerId> others) const;

 private:
  struct Writer {
    uint32_t rate_kib = 0;
    BootTime heard;
  };

  mutable absl::Mutex mu_;
  absl::flat_hash_map<uint64_t, Writer> by_session_ ABSL_GUARDED_BY(mu_);
  uint64_t total_rate_kib_ ABSL_GUARDED_BY(mu_) = 0;
  BootTime next_expiry_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<ServerId, v1::WriterLoad> peers_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
