// Predicts whether full disks will have space again, so that writers wait and do not get ENOSPC.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "metaserver/runtime/replicated_state.h"

namespace cairn {

// Thread-safe.
class SpaceForecast {
 public:
  // Gets the bytes of the disks that count as free, or nothing if no space is expected.
  using Publish = std::function<void(std::optional<uint64_t>)>;

  struct Situation {
    bool can_purge = false;         // The trash has chunks that a purge may free.
    bool disks_free_space = false;  // A full disk is deleting chunks by itself.
    bool has_full_disk = false;
  };

  SpaceForecast(const Clock& clock, Publish publish)
      : clock_(clock), publish_(std::move(publish)) {}

  // Publishes a removal at once, so that a full disk learns of it with its next heartbeat.
  void Follow(const ReplicatedState::AppliedCommand& applied);
  void Tick(const ReadView& view, const v1::TrashBooks& trash, Situation situation);
  // Returns what was purged, and the disks may not have reported as free yet.
  uint64_t released_bytes() const;

 private:
  struct Release {
    BootTime time;
    uint64_t bytes = 0;
  };

  void ExtendRemovalWait();

  const Clock& clock_;
  const Publish publish_;
  std::atomic<bool> awaits_large_{false};  // The trash is on, and no space is expected.
  mutable absl::Mutex mu_;
  std::deque<Release> releases_ ABSL_GUARDED_BY(mu_);
  uint64_t released_bytes_ ABSL_GUARDED_BY(mu_) = 0;  // Their sum.
  BootTime last_not_full_ ABSL_GUARDED_BY(mu_) = clock_.Now();
  bool ignores_small_files_ ABSL_GUARDED_BY(mu_) = false;
  // Since `last_release_` was last empty, enough was purged to end a shortage.
  bool is_release_large_ ABSL_GUARDED_BY(mu_) = false;
  std::optional<BootTime> last_release_ ABSL_GUARDED_BY(mu_);
  BootTime last_busy_ ABSL_GUARDED_BY(mu_){};       // The collector of layers had work then.
  bool awaits_disks_ ABSL_GUARDED_BY(mu_) = false;  // A disk has been full since the last purge.
  BootTime removal_wait_end_ ABSL_GUARDED_BY(mu_){};
  BootTime removal_wait_limit_ ABSL_GUARDED_BY(mu_){};  // Later removals extend it no further.
  bool expects_space_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace cairn
