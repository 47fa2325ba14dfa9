// Flushes the disk before a fence passes (rule L1). The fenced mount will never sync its writes,
// and the next holder of its locks may rely on them.
#pragma once

#include <cstdint>

#include "absl/synchronization/mutex.h"
#include "cairn/v1/cluster.pb.h"
#include "chunkserver/replication/parts.h"

namespace cairn {

// Thread-safe.
class FenceSync {
 public:
  explicit FenceSync(const ReplicationParts& parts) : parts_(parts) {}

  // Starts a flush if another fence has finished, and returns the last one that may pass.
  uint64_t Advance();
  void AddTo(v1::HeartbeatRequest& vitals);

 private:
  void Flush();

  const ReplicationParts& parts_;
  absl::Mutex mu_;
  uint64_t flushed_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t flushing_ ABSL_GUARDED_BY(mu_) = 0;  // 0 while no flush is in progress.
  BootTime wait_until_ ABSL_GUARDED_BY(mu_){};
};

}  // namespace cairn
