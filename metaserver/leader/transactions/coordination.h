// Owns what a metaserver keeps in memory for transactions, timers, queues and reads without leases,
// and the tasks that look after it.
#pragma once

#include <vector>

#include "metaserver/leader/transactions/expirer.h"
#include "metaserver/leader/transactions/freeze_check.h"
#include "metaserver/leader/transactions/freshness.h"
#include "metaserver/leader/transactions/job_waiters.h"
#include "metaserver/leader/transactions/transactor.h"
#include "metaserver/runtime/task_scheduler.h"

namespace cairn {

// Thread-safe.
class Coordination {
 public:
  Coordination(const Transactor::Parts& parts, TaskScheduler& tasks);

  Transactor& transactor() { return transactor_; }
  JobWaiters& waiters() { return waiters_; }
  Freshness& freshness() { return freshness_; }
  FreezeCheck& freeze_check() { return freeze_check_; }

 private:
  Duration RunTimers();
  void NoteApplied();
  void Follow(const ReplicatedState::AppliedCommand& applied);

  ReplicatedState& state_;
  Transactor transactor_;
  Expirer expirer_;
  JobWaiters waiters_;
  Freshness freshness_;
  FreezeCheck freeze_check_{state_};
  // These are confined to the applying thread, and are of the batch that views do not show yet.
  std::vector<TimerChange> timers_;
  std::vector<InodeId> filled_queues_;
  ScheduledTask& expiry_task_;
  ScheduledTask& waiters_task_;
};

}  // namespace cairn
