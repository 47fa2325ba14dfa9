// Chooses the copy that a read asks, and says when a read is late (decision 0035). It goes by how
// the disks have answered this mount, and does no I/O.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/common.pb.h"
#include "client/chunks/throughput_meter.h"
#include "client/route.h"
#include "common/clock.h"
#include "common/ids.h"
#include "rpc/channel_pool.h"

namespace cairn::client {

// Bytes of one chunk.
struct ReadRange {
  ChunkId chunk;
  uint32_t offset = 0;
  uint32_t length = 0;
};

// Thread-safe. Its lock is a leaf.
class ReadBalancer {
 public:
  // A sequence of reads stays with one disk for this long, so that the disk need not seek.
  static constexpr uint32_t kStripeBytes = 2U << 20;
  // A replica is asked when the primary has this much more to do, so that one cache has it all.
  // That ends once the mount has more large reads than this under way, because speed counts then.
  static constexpr uint64_t kPrimaryBiasBytes = 3U << 20;
  static constexpr Duration kMinPatience = std::chrono::milliseconds(50);
  // A large read gets up to this much longer while other disks have work to do.
  static constexpr Duration kMaxExtraPatience = std::chrono::seconds(1);
  // A disk that has failed a read or was overtaken is asked last for this long. The time doubles if
  // that happens again soon after.
  static constexpr Duration kFirstPenalty = std::chrono::seconds(2);
  static constexpr Duration kMaxPenalty = std::chrono::seconds(64);
  // Replicas learn within this time that a write is on all members.
  static constexpr Duration kCommitMarkDelay = std::chrono::seconds(1);
  static constexpr uint64_t kMinReadAheadBytes = 32u << 20;
  static constexpr uint64_t kMaxReadAheadBytes = 64u << 20;
  // Readahead stops while the large reads from other hosts would take this long.
  static constexpr Duration kPrefetchTime = std::chrono::seconds(2);
  static constexpr uint64_t kMinPrefetchBytes = 4U << 20;
  // Limit of reads that ask several copies: this many, and one for each MiB read in kHedgeTime.
  static constexpr uint64_t kMinHedges = 2;
  static constexpr Duration kHedgeTime = std::chrono::milliseconds(500);

  // One request to one disk.
  struct Call {
    ServerId server;
    bool on_own_host = false;
    uint32_t length = 0;
    BootTime sent;
  };
  enum class Outcome { kAnswered, kRefused, kUnreachable };

  explicit ReadBalancer(const Clock& clock) : clock_(clock) {}

  // Puts the best copy first: the nearest, and of those the least busy. Disks that are slow or have
  // a penalty come last.
  void Rank(std::vector<Copy>& copies, const ReadRange& range) const;
  // The group's replicas would probably refuse, so reads begin with its primary for a moment.
  void PreferPrimary(PgId group);

  // Each call that begins must end.
  Call Begin(const Copy& copy, const ReadRange& range);
  void End(const Call& call, Outcome outcome);
  // Returns for how long the call may go on before it is late, which is zero if it is. The answer
  // changes with the other calls.
  Duration Patience(const Call& call) const;
  // The same for a read of one cell of a coded chunk, which may be decoded before it counts as
  // late. Every stripe needs that disk, so the reader cannot go on without it.
  Duration PatienceForCell(const Call& call) const;
  // The call was late, and another copy has answered first.
  void NoteOvertaken(const Call& call);

  // Returns whether a late read may ask another copy, and then counts it until EndHedge(). If the
  // mount's own link is the cause, all reads are late, and repeating them would slow it further.
  bool TryBeginHedge();
  void EndHedge();

  // Returns whether the large reads of all files together leave space for more readahead.
  bool MayPrefetch() const;
  // Returns how far a sequential reader should read ahead, which is about a second.
  uint64_t ReadAheadBytes() const;
  // Adds how the disks have answered since the last report.
  void Report(v1::ActivityReport& report);

 private:
  // The calls of one disk that have one kind of traffic.
  struct Queue {
    int calls = 0;
    uint64_t bytes = 0;  // Only large reads are counted.
    BootTime progress;   // A call has last ended then, or the first one has begun.
    BootTime counted;    // `times` has the busy time up to here.
    v1::CallTimes times;
  };
  struct Disk {
    std::array<Queue, 2> queues;
    uint64_t load_bytes = 0;
    ReadRange last_read;
    uint32_t overtaken = 0;  // since the last report
    BootTime penalized;      // The calls that were sent before this time are the late ones.
    int late_calls = 0;      // So many of those have not ended.
    Duration penalty{0};
    BootTime penalty_end;
  };

  static Queue& QueueOf(Disk& disk, uint32_t length);
  static void CountBusyTime(Queue& queue, BootTime now);
  static void Penalize(Disk& disk, const Call& call, BootTime now);
  uint64_t PrefetchLimit() const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  void Learn(const Call& call, const Queue& queue, BootTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const Clock& clock_;
  mutable absl::Mutex mu_;
  absl::flat_hash_map<ServerId, Disk> disks_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<PgId, BootTime> primary_until_ ABSL_GUARDED_BY(mu_);
  // Moving averages over all disks: the latency of a small read, and the time that the mount needs
  // for a MiB of large reads, of all disks and of those on other hosts.
  Duration small_latency_ ABSL_GUARDED_BY(mu_) = std::chrono::milliseconds(25);
  Duration time_per_mib_ ABSL_GUARDED_BY(mu_) = std::chrono::milliseconds(40);
  Duration remote_time_per_mib_ ABSL_GUARDED_BY(mu_) = time_per_mib_;
  int bulk_disks_ ABSL_GUARDED_BY(mu_) = 0;  // So many have large reads under way.
  uint64_t bulk_bytes_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t remote_bulk_bytes_ ABSL_GUARDED_BY(mu_) = 0;
  ThroughputMeter meter_ ABSL_GUARDED_BY(mu_);
  uint64_t hedges_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace cairn::client
