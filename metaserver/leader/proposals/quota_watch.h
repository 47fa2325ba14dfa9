// What the leader does for the quotas besides commands. It tells mounts of changes, recalls their
// allowances, and holds back the writers that take none (decision 0046).
#pragma once

#include <cstdint>
#include <optional>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/command.pb.h"
#include "metaserver/leader/sessions/lease_table.h"
#include "metaserver/leader/sessions/notices.h"
#include "metaserver/leader/sessions/session_table.h"
#include "metaserver/runtime/replicated_state.h"
#include "namespace/quota_id.h"

namespace cairn {

// Soft state of the leader. Thread-safe.
class QuotaWatch {
 public:
  QuotaWatch(ReplicatedState& state, SessionTable& sessions, Notices& notices, LeaseTable& leases)
      : state_(state), sessions_(sessions), notices_(notices), leases_(leases) {}

  // Call it when views show the command of the session that has this outcome.
  void Follow(SessionId session, const v1::Outcome& outcome);
  // Asks the mounts to return their allowances.
  void Recall(QuotaId quota);
  // Returns whether somebody has lately had to wait for the allowances of the quota.
  bool IsContended(QuotaId quota) const;
  // Returns the error in a form that the session's mount knows.
  Status Translate(SessionId session, Status error) const;
  // Returns whether the session has made inodes beyond a quota that is still exceeded.
  bool IsOverdrawn(SessionId session);

  // These three are for a session that takes no allowances, such as a mount of release 0.2.

  // Returns kNoSpace if a quota of the file has no room. With `creator` the inode is a directory,
  // and the file is yet to be made there.
  Status AdmitWriter(SessionId session, InodeId inode, const v1::Caller* creator = nullptr);
  // The session loses its write lease if the commit has used the room up.
  void AfterCommit(SessionId session, InodeId inode);
  // Returns whether it writes near a limit. It is then told that a disk is nearly full, and so
  // commits each write at once.
  bool WritesNearLimit(SessionId session) const;

 private:
  struct Contention {
    BootTime recalled{};
    BootTime logged{};  // It is the beginning, until the holders have been logged.
  };

  bool TakesAllowances(SessionId session) const;
  Status CheckWriter(SessionId session, InodeId inode, const v1::Caller* creator);
  void NoteNearLimit(SessionId session);

  ReplicatedState& state_;
  SessionTable& sessions_;
  Notices& notices_;
  LeaseTable& leases_;

  mutable absl::Mutex mu_;
  absl::flat_hash_map<QuotaId, Contention> contended_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<SessionId, Deadline> near_limit_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<SessionId, QuotaId> overdrawn_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
