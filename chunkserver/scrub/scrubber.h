// Reads all that is stored here again and again, within the time the settings name or, when an
// operator ordered it, as fast as the throttle allows. A bad block is mended from another member at
// once; what members hold of one version is compared by hash (rules C6 and C15).
#pragma once

#include <deque>
#include <set>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/common.pb.h"
#include "chunkserver/replication/integrity/block_repair.h"
#include "chunkserver/replication/parts.h"
#include "chunkserver/scrub/replica_comparer.h"
#include "chunkserver/scrub/scrub_walk.h"
#include "common/thread_pool.h"

namespace cairn {

// Thread-safe. Any member mends its own copy: a bad block on one that is not the primary would
// otherwise be found when the others are gone.
class Scrubber {
 public:
  static constexpr std::chrono::seconds kDefaultPeriod{14 * 24 * 3600};

  Scrubber(const ReplicationParts& parts, BlockRepair& repair);
  ~Scrubber();  // Stop()s

  void Start();
  void Stop();
  v1::ScrubProgress Progress() const;

 private:
  struct BadBlock {
    PgId group;
    ChunkId chunk;
    uint32_t block = 0;
  };
  void Run();
  Duration Step();  // returns how long to rest before the next
  Status LoadMark();
  Status KeepMark();
  bool TakeOrder();
  Status BeginPass(uint64_t order, bool ordered);
  Status EndPass();
  Duration UntilDue() const;
  std::chrono::seconds Period() const;
  Status Take(const ScrubStep& step);
  void RestoreMissingParts(PgId id);
  Status CheckPiece(const ScrubStep& step);
  void RepairReplica(const ScrubStep& step, const BlockCheck& check);
  void RepairPart(const ScrubStep& step, const BlockCheck& check);
  void NoteGood(ChunkId chunk, uint32_t first, uint32_t end);
  bool Mend(const BadBlock& bad);  // Returns whether the block is good now.
  void MendAgain();
  // Runs `compare` if this disk is the group's primary, or was when the pass began.
  void CompareMembers(PgId group, absl::FunctionRef<Result<uint64_t>(ReplicaComparer&)> compare);
  void ArchiveRemoved();
  void Look();

  const ReplicationParts& parts_;
  BlockRepair& repair_;
  SystemClock clock_;
  // All of these are confined to the worker.
  ScrubWalk walk_;
  ScrubMark mark_;
  bool loaded_ = false;
  bool is_part_bad_ = false;    // The coded part that is being read could not be repaired.
  std::deque<BadBlock> again_;  // could not be mended yet, a member does not answer
  std::set<PgId> to_compare_;  // This disk was their primary when the pass began, or just before.
  std::vector<PgId> led_before_order_;
  std::set<PgId> uncompared_;  // This pass has given up comparing them.
  std::set<PgId> incomplete_;  // Those, and the groups in which it has missed a member.
  BootTime archived_at_;
  BootTime rest_until_;
  BootTime mend_again_at_;
  BootTime kept_at_;
  BootTime looked_at_;
  Status last_;

  mutable absl::Mutex mu_;
  v1::ScrubProgress progress_ ABSL_GUARDED_BY(mu_);
  ThreadPool worker_{"chunk-scrub", 1};
};

}  // namespace cairn
