// What the leader does about sessions without being asked: it learns them when it begins to lead,
// and ends those that are silent or do not answer their recalls.
#pragma once

#include <cstdint>
#include <functional>
#include <map>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "metaserver/leader/expiry/recovering_files.h"
#include "metaserver/leader/proposals/proposer.h"
#include "metaserver/leader/sessions/change_follower.h"
#include "metaserver/runtime/task_scheduler.h"

namespace cairn {

// Thread-safe.
class SessionKeeper {
 public:
  SessionKeeper(ReplicatedState& state, SessionTable& sessions, Notices& notices,
                LeaseTable& leases, ChangeFollower& follower, Proposer& proposer,
                TaskScheduler& tasks)
      : state_(state),
        sessions_(sessions),
        notices_(notices),
        leases_(leases),
        follower_(follower),
        proposer_(proposer) {
    tasks.OnLeadership([this](Term term) { OnLeadership(term); });
  }

  // The applying thread calls this with the term in which this metaserver begins to serve, and with
  // 0 when it ceases to. What it knows of sessions begins anew (rule M8).
  void OnLeadership(Term term);

  // Ends a session although its mount may be alive. What it held passes on when every chunkserver
  // knows that (rule L1).
  void ShutOut(SessionId session, std::function<void(const Status&)> done);
  // The same for a mount that knows which of its files are intact (decision 0073).
  void CloseCrashed(SessionId session, const v1::CloseSessionRequest& request,
                    std::function<void(const Status&)> done);
  // The session has closed itself. If it had been shut out before, its fence still has to pass.
  void OnClosed(SessionId session);
  // Shuts out the sessions that were not heard for a life. Call it about once a second.
  void ExpireSilentSessions();
  // Looks after the recalls that are under way. All fences up to `passed_fences` have passed.
  void TendLeases(uint64_t passed_fences);
  // Returns whether a session that is shut out keeps leases until its fence has passed.
  bool AwaitsFences() const;
  RecoveringFiles& recovering() { return recovering_; }

 private:
  void RestoreLeases(Term term);
  bool BlocksOthers(SessionId session) const;
  void CloseSilent(SessionId session);
  void ProposeFence(SessionId session, v1::Command command,
                    std::function<void(const Status&)> done);

  ReplicatedState& state_;
  SessionTable& sessions_;
  Notices& notices_;
  LeaseTable& leases_;
  ChangeFollower& follower_;
  Proposer& proposer_;
  RecoveringFiles recovering_{state_, leases_};
  mutable absl::Mutex mu_;
  // These sessions were shut out, and what they held passes on after these fences.
  std::map<SessionId, uint64_t> fenced_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
