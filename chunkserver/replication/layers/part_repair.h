// Decodes parts of this disk that are corrupt or missing from the other groups of their set. A part
// has no replica, and never accepts a block that it cannot verify (rule E4).
#pragma once

#include <absl/synchronization/mutex.h>

#include <map>
#include <set>

#include "chunkserver/replication/layers/coded_chunk.h"
#include "chunkserver/replication/layers/layer_calls.h"

namespace cairn {

// Thread-safe. All calls block, except RepairSoon() and ListProgress().
class PartRepair {
 public:
  struct Progress {
    uint64_t total_bytes = 0;
    uint64_t done_bytes = 0;
  };

  explicit PartRepair(LayerCalls& calls) : calls_(calls), parts_(calls.parts()) {}

  // Replaces the whole part. If it cannot be decoded and the leader does not list its chunk, it is
  // the rest of an unfinished move or removal, which is no error. Otherwise that is kIoError, and
  // the part is reported as damaged.
  Status Repair(const GroupRow& row, ChunkId part);
  // The same in the background, for a part that a reader has found bad.
  void RepairSoon(PgId group, ChunkId part);

  // Gives the new member of a group all its parts, durably.
  Status Rebuild(const GroupRow& row);
  // Restores the parts that a serving group has lost without noticing. Returns how many.
  Result<uint64_t> RestoreMissing(const GroupRow& row);
  std::map<PgId, Progress> ListProgress() const;

 private:
  enum class Scope { kAlways, kUnlessComplete };
  using PartSizes = std::map<ChunkId, uint64_t>;

  Result<GroupSet> FindSet(const GroupRow& row) const;
  // Returns the parts that the group should have, judging by the others of its set.
  Result<PartSizes> ListFromOthers(const GroupRow& row);
  Result<PartSizes> ListFromKnownDisks(const GroupRow& row, const GroupSet& set);
  Status RebuildListed(const GroupRow& row, const PartSizes& parts);
  // Returns the bytes that were stored.
  Result<uint64_t> Restore(const GroupRow& row, ChunkId part, Scope scope);
  Result<uint64_t> DecodeAndInstall(const GroupRow& row, ChunkId part, Scope scope);
  Status Install(const GroupRow& row, const ChunkGatePtr& gate, BlockInstall install);
  Status GiveUp(const GroupRow& row, ChunkId part, const Status& cause);
  // Returns whether the set can lose a further part.
  bool HasSpare(const GroupRow& row) const;

  LayerCalls& calls_;
  const ReplicationParts& parts_;
  mutable absl::Mutex mu_;
  std::set<ChunkId> requested_ ABSL_GUARDED_BY(mu_);
  std::map<PgId, Progress> progress_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
