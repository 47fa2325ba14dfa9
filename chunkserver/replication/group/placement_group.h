// One placement group on this disk. It owns all that the disk keeps of the group in memory, apart
// from the row in the map. The decisions are those of core/; this adds the lock and the waiting.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "chunkserver/replication/core/group_state.h"
#include "chunkserver/replication/core/job_schedule.h"
#include "chunkserver/replication/core/member_failures.h"
#include "chunkserver/replication/core/witnesses.h"
#include "chunkserver/replication/group/arrival_order.h"
#include "chunkserver/replication/group/backfill_handle.h"
#include "chunkserver/replication/group/chunk_gate.h"
#include "chunkserver/replication/group/epoch_barrier.h"
#include "chunkserver/replication/group/pending_write.h"
#include "chunkserver/replication/map/group_table.h"
#include "common/clock.h"

namespace cairn {

class PlacementGroup;

// A pending write, with the gate of its chunk and its group.
struct WriteInFlight {
  PendingWritePtr write;
  ChunkGatePtr gate;
  PlacementGroup* group = nullptr;
};

// The other members that an answer waits for, and the row from which they were taken.
struct RequiredMembers {
  Assignment assignment;
  std::vector<ServerId> servers;
};

// GroupState describes the methods that it has too. Thread-safe. Continuations run without a lock.
class PlacementGroup {
 public:
  // REQUIRES: the table knows the group.
  PlacementGroup(PgId id, const GroupTable& table) : id_(id), table_(table) {}

  PgId id() const { return id_; }
  GroupPhase phase() const;
  bool IsServing() const { return phase() == GroupPhase::kServing; }
  bool was_active() const;
  EpochBarrier& barrier() { return barrier_; }
  const std::shared_ptr<ArrivalOrder>& arrivals() const { return arrivals_; }

  // Takes the row that the table has now, so calls may come in any order, and returns it.
  Assignment FollowMap();

  // Runs `next` once the group serves. It gets kStaleEpoch if this server is not the primary, and
  // kUnavailable at the first ExpireWaiters() after the deadline.
  void WhenServing(Deadline deadline, std::function<void(Status)> next);
  // Returns whether calls have to wait at present.
  bool ExpireWaiters();

  // Writes on the primary.
  std::optional<ChunkVersion> NextVersion(Epoch epoch);
  void CloseVersion(ChunkVersion version);
  std::optional<CommitMark> OwnMark() const;
  // Waits until every write that has a version by now has ended. Returns false at the deadline, and
  // if the group does not serve.
  bool AwaitOrderedWrites(Deadline deadline);
  std::vector<WriteTarget> ChooseTargets(const GroupRow& row, ChunkId id);
  // These two look at the table and the backfills at once, so a member that is just becoming active
  // is found in one of them.
  RequiredMembers Required() const;
  RequiredMembers RequiredForWrite(ChunkId id);
  // The group keeps its writes in flight, so that a change of the map can resume them.
  void AddWrite(const WriteInFlight& flight);
  void RemoveWrite(const PendingWrite& write);
  std::vector<WriteInFlight> WritesByVersion() const;
  // Reads on a replica.
  void TakeMark(const CommitMark& mark);
  void NoteStored(ChunkVersion version);
  bool IsCommitted(Epoch epoch, ChunkVersion version) const;
  void NoteBorrowed(ChunkVersion version);
  bool MayShow(Epoch epoch, ChunkVersion version) const;
  bool NeedsMark() const;

  // As in MemberFailures.
  void NoteAnswer(ServerId member);
  bool NoteFailure(ServerId member, const Status& status, BootTime now);
  bool IsPastExcuse(ServerId member, BootTime now) const;

  // Recovery on the primary. The first three are the methods of JobSchedule.
  bool RequestRecovery();
  void BeginRecovery();
  std::optional<Duration> EndRecovery(bool ok);
  // Only the recovery job may use this.
  PeeringHistory& peering_history() { return peering_history_; }
  bool SetWaitsForRoom(bool waits);
  void FinishPeering(Epoch epoch, uint64_t used_counter);
  std::optional<BackfillHandle> BeginBackfill(Epoch epoch, ServerId member);
  void AbandonBackfill(const BackfillHandle& backfill);
  void CompareAgain(ChunkId id);
  bool HasRequiredBackfill(ServerId member) const;
  std::map<ServerId, BackfillProgress> ListProgress() const;

  // Recovery on the other members.
  void AcceptBackfill(Epoch epoch);
  bool AcceptsBackfill(Epoch epoch) const;
  // Notes whether the chunks of a stray are being deleted. Returns whether that has changed.
  bool SetDeleting(bool deleting);

 private:
  struct Waiter {
    Deadline deadline;
    std::function<void(Status)> next;
  };

  // Returns what a waiting call is told now, or nothing if it has to go on waiting.
  std::optional<Status> WaitersAnswer() const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  // Applies `change` to the state, and then runs the calls that need not wait any more.
  template <typename Change>
  void ChangePhase(const Change& change) ABSL_LOCKS_EXCLUDED(mu_);

  const PgId id_;
  const GroupTable& table_;
  EpochBarrier barrier_;
  const std::shared_ptr<ArrivalOrder> arrivals_ = std::make_shared<ArrivalOrder>();
  PeeringHistory peering_history_;

  mutable absl::Mutex mu_;  // It is acquired before the table's.
  GroupState state_ ABSL_GUARDED_BY(mu_);
  std::vector<Waiter> waiters_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<const PendingWrite*, WriteInFlight> writes_ ABSL_GUARDED_BY(mu_);
  MemberFailures failures_ ABSL_GUARDED_BY(mu_);
  JobSchedule recovery_ ABSL_GUARDED_BY(mu_);
  bool deleting_ ABSL_GUARDED_BY(mu_) = false;
};

// The error for a call that has waited for a group which this server does not lead.
Status NotPrimaryAnyMore(PgId group);

}  // namespace cairn
