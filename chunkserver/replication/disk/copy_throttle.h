// How fast this disk takes part in copies: as fast as it can while no client uses it. Otherwise it
// keeps to the operator's rate, or without one leaves the clients what they need (decision 0041).
#pragma once

#include <atomic>
#include <cstdint>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "chunkserver/replication/core/copy_cost.h"
#include "common/clock.h"

namespace cairn {

// Thread-safe.
class CopyThrottle {
 public:
  // The scrub keeps to this if the operator has set no rate.
  static constexpr uint64_t kDefaultBytesPerSecond = 32u << 20;
  // A client that was not heard for this long is gone.
  static constexpr Duration kClientsLinger = std::chrono::seconds(1);

  explicit CopyThrottle(const Clock& clock) : clock_(clock) {}

  // A client asked for something. On the path of every read and write: one load and one store.
  void NoteClient();
  // Whether copying has to leave room for clients.
  bool ClientsAreHere() const;
  // How long the scrub waits before reading so many bytes. `bytes_per_second`: 0 is the default.
  // It also keeps to a quarter of the disk's time. `took` is the time of its last read.
  Duration Take(uint64_t bytes, uint64_t bytes_per_second, Duration took = Duration::zero());

  // These two are the methods of CopyCost, for the backfills that this disk leads.
  void NotePiece(uint64_t bytes, Duration took);
  Duration CostOf(uint64_t bytes) const;
  // A piece of a backfill leaves this disk, or comes to it. Both return how long after its
  // beginning the next piece of the same lane may begin. `bytes_per_second` is the operator's rate,
  // which limits only what a disk sends, or 0.
  Duration ChargeSending(uint64_t bytes, Duration cost, uint64_t bytes_per_second);
  Duration ChargeReceiving(uint64_t bytes, Duration cost, uint64_t bytes_per_second);

 private:
  // Takes the next free stretch of this length, and returns the time until it ends.
  Duration Reserve(BootTime& free_at, Duration length) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const Clock& clock_;
  std::atomic<int64_t> last_client_{INT64_MIN / 2};  // nanoseconds since boot
  mutable absl::Mutex mu_;
  BootTime sending_free_at_ ABSL_GUARDED_BY(mu_);
  BootTime receiving_free_at_ ABSL_GUARDED_BY(mu_);
  BootTime scrubbing_free_at_ ABSL_GUARDED_BY(mu_);
  CopyCost cost_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
