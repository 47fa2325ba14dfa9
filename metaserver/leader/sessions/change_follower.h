// Keeps the leader's tables of sessions, opens and leases in step with the applied commands.
#pragma once

#include <atomic>

#include "metaserver/leader/sessions/lease_table.h"
#include "metaserver/leader/sessions/removed_inodes.h"
#include "metaserver/leader/sessions/session_table.h"
#include "metaserver/runtime/replicated_state.h"

namespace cairn {

// It runs before views show a command, so whoever finds a new file also finds who holds it (rule
// C11). Thread-safe.
class ChangeFollower {
 public:
  // It subscribes to `state`, which must stop before this is destroyed.
  ChangeFollower(ReplicatedState& state, SessionTable& sessions, LeaseTable& leases);

  void SetLeads(bool leads) { leads_ = leads; }
  // Every metaserver keeps these, so that a new leader has them.
  const RemovedInodes& removed() const { return removed_; }

 private:
  void Follow(const ReplicatedState::AppliedCommand& applied);
  void FollowNewFiles(const ChangeSet& changes);

  SessionTable& sessions_;
  LeaseTable& leases_;
  RemovedInodes removed_;
  std::atomic<bool> leads_{false};
};

}  // namespace cairn
