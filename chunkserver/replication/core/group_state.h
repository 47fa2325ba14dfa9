// The state machine of one placement group on one disk. README.md of the parent folder draws it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "chunkserver/replication/core/backfill.h"
#include "chunkserver/replication/core/group_row.h"
#include "common/ids.h"

namespace cairn {

enum class GroupPhase {
  kStray,        // This disk has no role. It may still store chunks of the group.
  kSyncing,      // It is a member and waits for its primary.
  kBackfilling,  // Its primary is bringing it up to date.
  kReplica,      // It is active, and applies what the primary has ordered.
  // The primary is in one of the following four.
  kPeering,         // The copies may differ by writes that were never finished (rule C6).
  kWaitingForRoom,  // Peering cannot go on until this disk has room.
  kActivating,      // The copies are equal, but the epoch is not recorded as activated (rule C3).
  kServing,
};

// In this epoch, every write with a lower version is on all active members (rule C8).
struct CommitMark {
  Epoch epoch;
  ChunkVersion version;
};

// Thread-compatible.
class GroupState {
 public:
  // A member that gets a write. If a backfill counts the send, it must be told how that ended.
  struct Target {
    ServerId server;
    BackfillPtr counted_by;
  };

  GroupPhase phase() const;
  // Whether the last role that this process had in the group was an active one.
  bool was_active() const { return was_active_; }

  // A primary that stays the primary need not peer again, but each epoch must be activated, and
  // ends all backfills. REQUIRES: the group is known, and its row is not older than the last one.
  void FollowMap(const Assignment& assignment);

  // The primary has begun to compare this copy with its own. That holds until the epoch ends.
  void AcceptBackfill(Epoch epoch) {
    accepted_epoch_ = std::max(accepted_epoch_, std::optional(epoch));
  }
  bool AcceptsBackfill(Epoch epoch) const { return accepted_epoch_ == epoch; }

  // A mark from the primary replaces an older one.
  void TakeMark(const CommitMark& mark);
  // This disk has a chunk in this version.
  void NoteStored(ChunkVersion version) { newest_stored_ = std::max(newest_stored_, version); }
  // A repair puts a block from this version into a chunk that keeps its older one.
  void NoteBorrowed(ChunkVersion version) {
    newest_borrowed_ = std::max(newest_borrowed_, version);
    NoteStored(version);
  }
  // Returns whether the mark of this epoch covers the version.
  bool IsCommitted(Epoch epoch, ChunkVersion version) const;
  // Returns whether a replica may show a chunk in this version to a read of this epoch.
  bool MayShow(Epoch epoch, ChunkVersion version) const {
    return IsCommitted(epoch, version) && newest_borrowed_ < mark_.version;
  }
  // Returns whether this is a replica that has chunks which its mark does not cover.
  bool NeedsMark() const {
    return role_ == OwnRole::kReplica && (mark_.epoch < epoch_ || newest_stored_ >= mark_.version);
  }

  // The rest is for the primary. In other roles it changes nothing, and knows of no backfill.

  // Returns whether the phase has changed.
  bool SetWaitsForRoom(bool waits);
  // The copies are equal, and have no version with a counter above `used_counter`. This is ignored
  // if the group has moved on from `epoch`.
  void FinishPeering(Epoch epoch, uint64_t used_counter);
  // Returns a version above all that any primary has given out, or nothing unless kServing in
  // this epoch. The version holds the mark back until CloseVersion.
  std::optional<ChunkVersion> NextVersion(Epoch epoch);
  // Every required member has the write, or none was sent it.
  void CloseVersion(ChunkVersion version);
  std::optional<ChunkVersion> LastOpenVersion() const;
  // Returns nothing unless kServing.
  std::optional<CommitMark> OwnMark() const;

  // Returns the other members that get a write to `id` which is being ordered now.
  std::vector<Target> ChooseTargets(const GroupRow& row, ServerId self, ChunkId id);
  // Returns the other members that must have a sync before it is answered. They are the active
  // ones, and those that may become active at any moment.
  std::vector<ServerId> RequiredMembers(const GroupRow& row, ServerId self) const;
  // The same for a write to `id`. A backfill that is not waited for will compare the chunk.
  std::vector<ServerId> RequiredForWrite(const GroupRow& row, ServerId self, ChunkId id);

  // Returns null if the group has moved on from `epoch`.
  BackfillPtr BeginBackfill(Epoch epoch, ServerId member);
  void AbandonBackfill(const BackfillPtr& backfill);
  // The chunk was removed, trimmed or replaced here, so every backfill must compare it again.
  void CompareAgain(ChunkId id);
  bool HasRequiredBackfill(ServerId member) const;
  std::map<ServerId, BackfillProgress> ListProgress() const;

 private:
  enum class Copies { kMayDiffer, kDoNotFit, kEqual };
  struct Primary {
    Copies copies = Copies::kMayDiffer;
    bool activated = false;
    uint64_t counter = 0;
    std::set<ChunkVersion> open_versions;
    std::map<ServerId, BackfillPtr> backfills;
  };

  Backfill* FindBackfill(ServerId member) const;

  OwnRole role_ = OwnRole::kNone;
  Epoch epoch_;
  std::optional<Primary> primary_;  // It is set exactly if the role is kPrimary.
  std::optional<Epoch> accepted_epoch_;
  bool was_active_ = false;
  CommitMark mark_;
  ChunkVersion newest_stored_;
  ChunkVersion newest_borrowed_;
};

}  // namespace cairn
