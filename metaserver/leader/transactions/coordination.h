// Owns what a metaserver keeps in memory for transactions, timers, queues and reads without leases,
// and the one thread that looks after it.
#pragma once

#include <vector>

#include "common/periodic_thread.h"
#include "metaserver/leader/transactions/expirer.h"
#include "metaserver/leader/transactions/freeze_check.h"
#include "metaserver/leader/transactions/freshness.h"
#include "metaserver/leader/transactions/job_waiters.h"
#include "metaserver/leader/transactions/transactor.h"

namespace cairn {

// Thread-safe.
class Coordination {
 public:
  explicit Coordination(const Transactor::Parts& parts);

  Transactor& transactor() { return transactor_; }
  JobWaiters& waiters() { return waiters_; }
  Freshness& freshness() { return freshness_; }
  FreezeCheck& freeze_check() { return freeze_check_; }

  // Without the thread, as in tests, somebody else has to call RunOnce().
  void Start();
  void Stop();
  // Returns the time until there is more to do.
  Duration RunOnce();

  // The applying thread calls these two: when views show a batch, and when the leader changes.
  void NoteApplied();
  void NoteLeadership();

 private:
  void Follow(const ReplicatedState::AppliedCommand& applied);

  ReplicatedState& state_;
  Transactor transactor_;
  Expirer expirer_;
  JobWaiters waiters_;
  Freshness freshness_;
  FreezeCheck freeze_check_{state_};
  // These are confined to the applying thread, and are of the batch that views do not show yet.
  bool is_restoring_ = false;
  std::vector<TimerChange> timers_;
  std::vector<InodeId> filled_queues_;
  PeriodicThread thread_;
};

}  // namespace cairn
