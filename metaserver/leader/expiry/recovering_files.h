// The files whose synced appends have to be recovered because their writer's session has ended
// (rule L5). That session keeps their write leases meanwhile, so nobody sees the shorter files.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <set>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "metaserver/leader/sessions/lease_table.h"
#include "metaserver/runtime/replicated_state.h"

namespace cairn {

// Soft state of the leader. Thread-safe.
class RecoveringFiles {
 public:
  RecoveringFiles(ReplicatedState& state, LeaseTable& leases) : state_(state), leases_(leases) {}

  // The hook runs when List() has a new session. REQUIRES: no other call has been made.
  void OnAdded(std::function<void()> hook) { on_added_ = std::move(hook); }
  // Drops the session's leases, except on files that still await recovery.
  // REQUIRES: the session has ended, and its fence, if any, has passed.
  void ReleaseLeases(SessionId session);
  std::map<SessionId, std::set<InodeId>> List() const;
  void Clear();

  // These files cannot be recovered for now. Requests for them are refused instead of queued.
  void SetUnavailable(std::map<InodeId, Status> causes);
  bool has_unavailable() const { return has_unavailable_; }
  // Returns kUnavailable for such a file, which makes a mount retry until its timeout.
  Status CheckAvailable(const std::vector<InodeId>& inodes) const;
  bool IsUnavailable(InodeId inode) const {
    return has_unavailable() && !CheckAvailable({inode}).ok();
  }

 private:
  ReplicatedState& state_;
  LeaseTable& leases_;
  std::function<void()> on_added_;
  std::atomic<bool> has_unavailable_ = false;
  mutable absl::Mutex mu_;
  std::map<SessionId, std::set<InodeId>> files_ ABSL_GUARDED_BY(mu_);
  std::map<InodeId, Status> unavailable_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
