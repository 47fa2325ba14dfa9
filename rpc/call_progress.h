// Decides when a call has timed out. A call with a deadline from Deadline::WithoutProgress is not
// late while it is only queued behind other traffic (decision 0053).
#pragma once

#include <cstdint>

#include "common/clock.h"

namespace cairn {

// What one connection has done since it was last reviewed.
struct ConnectionProgress {
  BootTime since;
  // Bytes of the outgoing stream that the peer's host had acknowledged then, and has now.
  uint64_t delivered_before = 0;
  uint64_t delivered = 0;
  uint64_t lowest_answered_id = UINT64_MAX;
  uint64_t highest_answered_id = 0;  // Over the life of the connection.
  bool received_bulk_data = false;
  Duration round_trip{0};  // Current estimate, including the queues in the network.
};

// A call makes progress when its request or an earlier one is being delivered, when an earlier call
// is answered, when bulk data arrives that its response may be queued behind, or when the server
// sends a keep-alive for it. Thread-compatible.
class CallProgress {
 public:
  // A call that this many later ones have overtaken is not queued behind their data.
  static constexpr uint64_t kMaxOvertakingCalls = 256;

  CallProgress(uint64_t id, BootTime now, Duration timeout, bool restarts)
      : id_(id), timeout_(timeout), restarts_(restarts), last_progress_(now), reviewed_(now) {}

  // The request ends at or before this offset of the outgoing stream.
  void SetRequestEnd(uint64_t offset) { request_end_ = offset; }
  void NoteKeepAlive(BootTime now);
  void Review(const ConnectionProgress& connection, BootTime now);

  // As of the last review.
  bool HasExpired() const { return reviewed_ >= Expiry(); }
  BootTime NextReview() const;

 private:
  BootTime Expiry() const { return last_progress_ + timeout_ + network_delay_; }

  uint64_t id_;
  Duration timeout_;
  bool restarts_;
  uint64_t request_end_ = UINT64_MAX;
  BootTime last_progress_;
  BootTime reviewed_;
  Duration network_delay_{0};
};

}  // namespace cairn
