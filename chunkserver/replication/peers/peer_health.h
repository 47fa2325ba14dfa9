// How the other servers are doing, as this one sees them: which do not answer and which are full.
// It reports the members that keep failing to the metaserver.
#pragma once

#include <optional>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "chunkserver/replication/group/placement_group.h"
#include "chunkserver/replication/map/cluster_reports.h"
#include "common/clock.h"
#include "common/ids.h"
#include "common/thread_pool.h"

namespace cairn {

// Thread-safe.
class PeerHealth {
 public:
  static constexpr Duration kAskSpaceEvery = std::chrono::seconds(1);

  PeerHealth(ClusterReports& reports, ThreadPool& workers) : reports_(reports), workers_(workers) {}

  // The server has done what it was asked in this group.
  void Answered(PlacementGroup& group, ServerId server);
  // An ordered operation has failed at `server`. One that has no room counts as full until it says
  // otherwise.
  void Failed(PlacementGroup& group, Epoch epoch, ServerId server, const Status& status);
  // The last call did not reach the server, so nobody should wait while it is tried again.
  bool WasUnreachable(ServerId server) const;

  // The server has said this of its own disk.
  void NoteSpace(ServerId server, uint64_t available_bytes, bool near_full);
  bool IsFull(ServerId server) const;
  bool IsNearFull(ServerId server) const;
  // Returns whether the server has told its room within kAskSpaceEvery.
  bool IsSpaceRecent(ServerId server) const;
  // Returns whether the caller is to ask a full server for its room. That is so once a second.
  bool ShouldAskSpace(ServerId server);

 private:
  struct Peer {
    bool unreachable = false;
    std::optional<uint64_t> available_bytes;
    bool near_full = false;
    BootTime space_heard;
    BootTime space_asked;
  };

  ClusterReports& reports_;
  ThreadPool& workers_;
  SystemClock clock_;
  mutable absl::Mutex mu_;
  absl::flat_hash_map<ServerId, Peer> peers_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
