// Flushes the disk for an era, and exchanges the eras with the leader (rules S3 and S4).
#pragma once

#include <atomic>
#include <cstdint>

#include "cairn/v1/cluster.pb.h"
#include "chunkserver/replication/parts.h"

namespace cairn {

// The leader asks for the flush only when the era has passed on all disks, because until then
// another primary may still send a write of an earlier one. Thread-safe.
class EraSync {
 public:
  explicit EraSync(const ReplicationParts& parts) : parts_(parts) {}

  // REQUIRES: the lease of this answer does not count yet.
  void Hear(const v1::HeartbeatResponse& answer);
  void AddTo(v1::HeartbeatRequest& vitals);

 private:
  void Flush(uint64_t era);

  const ReplicationParts& parts_;
  std::atomic<uint64_t> synced_{0};
  std::atomic<bool> is_flushing_{false};
};

}  // namespace cairn
