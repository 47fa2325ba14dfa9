// Which era this disk knows, and of which earlier ones a write is still under way (rule S3).
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "chunkserver/replication/core/layer_access.h"
#include "chunkserver/replication/map/group_table.h"
#include "common/status.h"

namespace cairn {

// A write holds a copy until it has ended. The era of its token does not pass meanwhile.
using EraTicket = std::shared_ptr<const void>;

// Every refusal is kTokenRefused, so that the mount asks for a new token. Thread-safe.
class EraList {
 public:
  // It asks `table` for a heartbeat whenever it has something new to tell.
  explicit EraList(const GroupTable& table) : table_(table) {}

  // Takes the era of a heartbeat's answer, before its lease counts. A restore may lower it.
  void Take(uint64_t era);
  void TakeMoveEra(uint64_t era) { move_era_ = era; }
  bool has_moves() const { return move_era_ != 0; }
  // No write of an earlier era is under way, or will be let in.
  uint64_t Passed();

  Result<EraTicket> AdmitWrite(uint64_t era);
  // The request names `generation`. One later than the token's may have brought a new top layer.
  Status AdmitRead(const LayerAccess& access, uint64_t generation) const;
  // An era may pass between two leases. So a write asks again when it is ordered, and a read of
  // bases when it has their bytes. REQUIRES: the lease was checked just before.
  Status CheckEra(uint64_t era) const;
  // No era ends a token without bases, so this is asked before its chunk is called absent (rule
  // E9).
  Status CheckNotMoved(const LayerAccess& access) const;

 private:
  struct Use;

  const GroupTable& table_;
  std::atomic<uint64_t> known_{0};  // It changes under the lock.
  std::atomic<uint64_t> move_era_{0};
  // A token may tell before a heartbeat does that the cluster has left era 0.
  std::atomic<bool> has_seen_era_{false};
  absl::Mutex mu_;
  std::map<uint64_t, std::shared_ptr<Use>> open_ ABSL_GUARDED_BY(mu_);
  std::multimap<uint64_t, std::weak_ptr<Use>> ending_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
