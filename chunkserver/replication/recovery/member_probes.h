// Remembers which members were silent when they were last asked to take part in recovery, so that
// a silent one occupies one thread and not all of them.
#pragma once

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "chunkserver/replication/peers/peer_health.h"
#include "chunkserver/replication/peers/remote_member.h"

namespace cairn {

// Thread-safe.
class MemberProbes {
 public:
  explicit MemberProbes(const PeerHealth& health) : health_(health) {}

  // Calls RemoteMember::Begin(). It fails at once with kUnavailable if the member is known to be
  // silent, and another job is finding out whether it still is.
  Result<Incarnation> Begin(RemoteMember& member);

 private:
  struct Probe {
    bool silent = false;
    bool under_way = false;
  };

  const PeerHealth& health_;
  absl::Mutex mu_;
  absl::flat_hash_map<ServerId, Probe> probes_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
