// Proposes the steps of jobs that mounts can see, after a recall of all that they change (rule S9).
// A trial run on the leader finds those inodes.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "metaserver/leader/jobs/step_hold.h"
#include "metaserver/leader/proposals/orphan_release.h"
#include "metaserver/leader/proposals/proposer.h"
#include "metaserver/leader/sessions/cluster_view.h"
#include "metaserver/leader/sessions/lease_table.h"
#include "metaserver/leader/sessions/session_table.h"
#include "metaserver/runtime/task_loop.h"

namespace cairn {

struct TriedStep {
  std::vector<ChangeSet> changes;
  bool begins_discard = false;  // It decides that replaced data goes to the trash.
  bool replaces = false;        // It moves entries of the target aside, or an earlier step has.
  bool is_partial = false;      // Further steps will exchange more entries.
};

// Runs a step on the leader's rows, and stores nothing.
Result<TriedStep> TryTreeJobStep(v1::Command command, ReplicatedState& state);

// Thread-safe. Its parts must outlive it.
class JobProposer {
 public:
  struct Parts {
    ReplicatedState& state;
    SessionTable& sessions;
    LeaseTable& leases;
    Proposer& proposer;
    OrphanRelease& orphans;
    const ClusterSpace& space;
    TaskLoop& loop;
    const Clock& clock;
  };

  explicit JobProposer(const Parts& parts) : parts_(parts) {}

  // Does not block.
  void Propose(v1::Command command, const v1::TreeJobOrder& order, Proposer::Done done);

 private:
  struct Attempt;
  using AttemptPtr = std::shared_ptr<Attempt>;

  void BeginRecalls(const AttemptPtr& attempt);
  void Recall(const AttemptPtr& attempt, std::vector<InodeId> inodes);
  void LimitRecall(const std::weak_ptr<Attempt>& waiting, Duration limit,
                   const std::function<bool()>& cancel);
  void TryAgain(const AttemptPtr& attempt);
  Status CheckAreClosed(const std::vector<InodeId>& databases) const;
  void Commit(const AttemptPtr& attempt, const std::vector<InodeId>& unlinked);
  // Returns what the job's previous step has left for this one, or null.
  std::shared_ptr<StepHold> TakeHold(uint64_t job);
  void PassOnHold(Attempt& attempt);

  const Parts parts_;
  absl::Mutex mu_;
  std::map<uint64_t, std::shared_ptr<StepHold>> holds_ ABSL_GUARDED_BY(mu_);  // By job.
};

}  // namespace cairn
