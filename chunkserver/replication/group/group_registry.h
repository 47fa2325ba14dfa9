// The placement groups with which this disk has had to do since it was opened.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "chunkserver/replication/group/placement_group.h"
#include "chunkserver/replication/map/group_table.h"

namespace cairn {

// The right to change chunks of a group in one epoch. Peering in a later epoch waits for its end.
struct EpochOperation {
  PlacementGroup& group;
  Assignment assignment;
  EpochBarrier::Pass pass;
};

// Succeeds if this member takes writes and copies from `sender`. That must be the primary, and it
// must have begun the backfill of a syncing member.
Status CheckTakesChanges(const EpochOperation& operation, ServerId sender);
Status NoBackfillBegun(PgId group);

// A group gets an object only if the map has it, so ids from outside cannot fill the memory. The
// object then lives as long as the registry. Thread-safe.
class GroupRegistry {
 public:
  explicit GroupRegistry(const GroupTable& table) : table_(table) {}

  // Makes the object at its first use.
  PlacementGroup& Of(const GroupRow& row);
  // Returns null for a group in which this disk has never had a role or done anything.
  PlacementGroup* Find(PgId id);
  // Sorted by id.
  std::vector<PlacementGroup*> List();

  // Must be called for every change of a row, before any job hears of it. Returns the row and
  // the role that the group follows from now on.
  Assignment FollowMap(PgId id);

  // Fails as GroupTable::CheckLeaseAndEpoch() does.
  Result<EpochOperation> BeginOperation(PgId id, Epoch epoch);
  // Must be called on the thread that has read the call. Returns null unless this disk is syncing.
  Arrival NoteArrival(PgId id, std::optional<ChunkId> chunk);

 private:
  const GroupTable& table_;
  absl::Mutex mu_;
  std::map<PgId, PlacementGroup> groups_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
