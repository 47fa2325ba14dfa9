// The metaserver's state: commands go in through the log, are applied to the store, and views of
// what is applied come out. Everything else in the metaserver stands on this.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>

#include "cairn/v1/command.pb.h"
#include "common/clock.h"
#include "common/status.h"
#include "metaserver/runtime/disk_reserve.h"
#include "metaserver/store/kv_store.h"
#include "metaserver/store/state_home.h"
#include "namespace/rows/change_set.h"
#include "raft/replicated_log.h"

namespace cairn {

inline Status NotLeaderError() {
  return {ErrorCode::kNotLeader, "this metaserver is not the leader"};
}

// Thread-safe.
class ReplicatedState {
 public:
  virtual ~ReplicatedState() = default;  // Stop()s

  // Fills in the time, new inode id and layout seed the operation needs, and proposes it. `done`
  // gets the outcome once it is durable and applied; an Outcome's own error is in its code. It may
  // run on this thread before Propose returns. kNotLeader: certainly not run; kUnavailable:
  // leadership was lost meanwhile and it may run, or this metaserver is stopping.
  virtual void Propose(v1::Command command, std::function<void(Result<v1::Outcome>)> done) = 0;
  Result<v1::Outcome> ProposeAndWait(v1::Command command);

  // What a command proposed now would be stamped with: no earlier than any before it, whoever led.
  virtual v1::Time Now() = 0;

  // What is applied now, through a PastView. Cheap.
  virtual std::unique_ptr<ReadView> View() = 0;

  // Told the rows of each batch that changes the cluster map (pools, groups, servers), before views
  // show them. After a snapshot has replaced all rows, it gets null. It runs on the applying thread
  // and must be quick. Set before the servers start.
  using MapObserver = std::function<void(const RowChanges* rows)>;
  virtual void OnMapChanged(MapObserver observer) = 0;

  // Told after each applied batch, when views show it, likewise.
  virtual void OnBatchApplied(std::function<void()> observer) { (void)observer; }

  // Told before (false) and after (true) views begin to show a batch that changed token keys,
  // fences or the era, likewise.
  virtual void OnAdmissionChange(std::function<void(bool shown)> observer) { (void)observer; }

  // Each subscriber is told of each command as it is applied, on the applying thread and before any
  // view shows it; not of those replayed at a start. Must be quick. Call before the servers start.
  struct AppliedCommand {
    const v1::Command& command;
    const v1::Outcome& outcome;
    std::span<const ChangeSet> changes;
  };
  using Subscriber = std::function<void(const AppliedCommand&)>;
  virtual void Subscribe(Subscriber subscriber) { (void)subscriber; }

  // The term in which this metaserver leads and may serve; 0: it does not.
  virtual Term ServingTerm() const { return Term(1); }
  bool Serves() const { return ServingTerm() != Term(); }
  // May what was read from a view before this call be told (rule M6)? `term` is what ServingTerm()
  // said before the view was taken.
  virtual bool LeaseHolds(Term term) const { return term == ServingTerm(); }
  // The same, by asking the others when the lease does not tell. `done` runs once.
  virtual void ConfirmLeadership(Term term, std::function<void(bool leads)> done) {
    done(LeaseHolds(term));
  }
  // Told on the applying thread: the term in which this metaserver is about to serve, when
  // everything of before is applied; 0 after it has ceased to. Set before the servers start.
  virtual void OnLeadership(std::function<void(Term term)> observer) { (void)observer; }

  // What the state's hash was at a mark (MarkHashCommand); nullopt: not yet, or too long ago.
  virtual std::optional<uint64_t> HashAt(LogIndex mark) const {
    (void)mark;
    return std::nullopt;
  }

  // Returns whether the state may grow by so much before the disk's reserve is reached.
  virtual bool HasRoomFor(uint64_t bytes) {
    (void)bytes;
    return true;
  }

  // Returns whether the disk has less than twice its reserve left.
  virtual bool IsNearReserve() { return false; }
  // Returns false if the disk is too full for a new write lease.
  virtual bool AdmitsNewWrites() { return true; }

  // False until FoundCluster has been applied.
  virtual bool IsBorn() = 0;
  // Everything applied is durable on return, unless an error says why not; nothing is proposed
  // afterwards. Later calls answer as the first did.
  virtual Status Stop() = 0;
};

// Makes the log that feeds a state machine.
using OpenLog = std::function<Result<std::unique_ptr<ReplicatedLog>>(StateMachine& machine,
                                                                     LeadershipObserver& observer)>;
// The state in any home and over any log. `reserve`: null when the home is not on a disk.
// `on_broken` hears why the store failed before that ends the process.
Result<std::unique_ptr<ReplicatedState>> OpenReplicatedState(
    std::unique_ptr<StateHome> home, const OpenLog& open_log, const Clock& clock,
    std::unique_ptr<DiskReserve> reserve = nullptr,
    std::function<void(const Status&)> on_broken = nullptr);

}  // namespace cairn
