// How the other servers are doing, as this one sees them: which do not answer and which are full.
// It reports the members that keep failing to the metaserver.
#pragma once

#include <optional>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "chunkserver/replication/disk/disk_queue.h"
#include "chunkserver/replication/group/placement_group.h"
#include "chunkserver/replication/map/cluster_reports.h"
#include "chunkserver/replication/peers/peers.h"
#include "chunkserver/replication/peers/writer_rates.h"
#include "common/clock.h"
#include "common/ids.h"
#include "common/thread_pool.h"

namespace cairn {

// Thread-safe.
class PeerHealth {
 public:
  static constexpr Duration kAskSpaceEvery = std::chrono::seconds(1);

  static constexpr Duration kMinPatience = std::chrono::seconds(2);
  static constexpr Duration kMaxPatience = std::chrono::seconds(6);
  // What was found out about a busy server, a latency or a broken chain holds for this long.
  static constexpr Duration kRememberedFor = std::chrono::seconds(10);

  PeerHealth(ClusterReports& reports, Peers& peers, ThreadPool& workers, const DiskQueue& own_queue)
      : reports_(reports), network_(peers), workers_(workers), own_queue_(own_queue) {}

  // The server has done what it was asked in this group.
  void Answered(PlacementGroup& group, ServerId server);
  // An ordered operation has failed at `server`. One that has no room counts as full until it says
  // otherwise. One that is late is not reported if it says that its disk is only busy, or if it
  // answers while this disk is overloaded too.
  void Failed(PlacementGroup& group, Epoch epoch, ServerId server, const Status& status);
  // The last call did not reach the server, so nobody should wait while it is tried again.
  bool WasUnreachable(ServerId server) const;
  bool WasBusy(ServerId server) const;

  // A write was confirmed after this time.
  void NoteLatency(Duration latency);
  // Returns how long a write may wait for the server. That grows while writes take long or the
  // server is busy, because a resend only adds to the load.
  Duration PatienceWith(ServerId server) const;

  // A write did not reach the server along a chain, so the next ones are sent to it directly.
  void NoteChainBroken(ServerId server);
  bool MayChain(ServerId server) const;

  // The server has said this of its own disk.
  void NoteSpace(ServerId server, uint64_t available_bytes, bool near_full,
                 bool has_mapped_reserve = false);
  bool IsFull(ServerId server) const;
  bool IsNearFull(ServerId server) const;
  bool HasMappedReserve(ServerId server) const;
  // Returns whether the server has told its room within kAskSpaceEvery.
  bool IsSpaceRecent(ServerId server) const;
  // Returns whether the caller is to ask a full server for its room. That is so once a second.
  bool ShouldAskSpace(ServerId server);

  WriterRates& writer_rates() { return writer_rates_; }

 private:
  struct Peer {
    bool unreachable = false;
    std::optional<uint64_t> available_bytes;
    bool near_full = false;
    bool has_mapped_reserve = false;
    BootTime space_heard;
    BootTime space_asked;
    BootTime busy_until;
    BootTime not_busy_until;
    BootTime unchained_until;
  };

  // Asks the server, and blocks meanwhile.
  bool IsOnlyBusy(ServerId server);

  ClusterReports& reports_;
  Peers& network_;
  ThreadPool& workers_;
  const DiskQueue& own_queue_;
  SystemClock clock_;
  WriterRates writer_rates_;
  mutable absl::Mutex mu_;
  absl::flat_hash_map<ServerId, Peer> peers_ ABSL_GUARDED_BY(mu_);
  Duration peak_latency_ ABSL_GUARDED_BY(mu_){0};
  BootTime peak_until_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
