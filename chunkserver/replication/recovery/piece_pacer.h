// Decides when the lanes of one backfill send their pieces (decision 0041).
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "chunkserver/replication/parts.h"

namespace cairn {

struct SentPiece {
  uint64_t bytes = 0;
  bool is_from_here = true;
  Duration rest{0};  // The other disks that took part ask for this, counted from its beginning.
  bool tells_delay = true;  // False: it has waited for a silent source, and not behind clients.
};

// Calls block, and no chunk may be held meanwhile. Thread-safe.
class PiecePacer {
 public:
  // Only one piece is in flight unless the last one took less than this. A slow link so gets no
  // more than it can deliver within the deadline of a call.
  static constexpr Duration kQuickPiece = std::chrono::milliseconds(500);

  PiecePacer(const ReplicationParts& parts, GroupRowPtr row)
      : parts_(parts), row_(std::move(row)) {}

  // Waits until a piece may be in flight, runs `send`, and rests as the throttles ask.
  Status Send(const std::function<Result<SentPiece>()>& send);
  // Rests for bytes that this disk has sent without Send().
  Status Charge(uint64_t bytes);

  // All lanes are to end with this error, unless there was an earlier one.
  void Abort(const Status& status);
  Status failure() const;

 private:
  Status BeginPiece();
  Status RestAfter(const SentPiece& piece, BootTime began);
  Status CheckGoesOn() const;

  const ReplicationParts& parts_;
  const GroupRowPtr row_;
  SystemClock clock_;
  mutable absl::Mutex mu_;
  int in_flight_ ABSL_GUARDED_BY(mu_) = 0;
  bool was_quick_ ABSL_GUARDED_BY(mu_) = false;
  Status failure_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
