// Sends the heartbeats of all disks of this process in one call. Most of what a heartbeat costs the
// leader is the call itself (decision 0039).
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/cluster.pb.h"
#include "common/clock.h"
#include "rpc/channel.h"

namespace cairn {

// The disks beat at the same moments of the host's clock. A disk that is late for one, or that
// hurries in between, sends its heartbeat alone, so no disk holds up another for longer than the
// time of gathering. Thread-safe.
class HeartbeatBatcher {
 public:
  static constexpr Duration kGatherTime = std::chrono::milliseconds(30);

  HeartbeatBatcher(size_t disks, const Clock& clock, Duration gather_time = kGatherTime)
      : disks_(disks), clock_(clock), gather_time_(gather_time) {}

  // Batches begin when an answer shows that every metaserver knows them.
  void NoteAnswer(const v1::HeartbeatResponse& answer);
  Duration UntilNextBeat() const;
  // Blocks.
  Result<v1::HeartbeatResponse> Send(Channel& leader, const v1::HeartbeatRequest& request,
                                     Deadline deadline);

 private:
  struct Batch;

  Duration SinceLastBeat() const;
  // Returns an answer without a response if the leader wants this heartbeat alone.
  Result<v1::HeartbeatsResponse::Answer> SendInBatch(Channel& leader,
                                                     const v1::HeartbeatRequest& request,
                                                     Deadline deadline);

  const size_t disks_;
  const Clock& clock_;
  const Duration gather_time_;
  std::atomic<bool> batches_{false};
  absl::Mutex mu_;                                    // It also guards each Batch.
  std::shared_ptr<Batch> open_ ABSL_GUARDED_BY(mu_);  // It still takes heartbeats, or is null.
};

}  // namespace cairn
