// What the leader's side of snapshots works with. The class Snapshots owns or outlives all of it.
#pragma once

#include <functional>

#include "metaserver/leader/proposals/proposer.h"
#include "metaserver/leader/sessions/cluster_view.h"
#include "metaserver/leader/sessions/eras.h"
#include "metaserver/runtime/task_loop.h"

namespace cairn {

struct SnapshotParts {
  // Returns 0 unless this metaserver leads and is not stopping.
  Term LeadingTerm() const { return loop.IsStopped() ? Term() : state.ServingTerm(); }
  // Recalls and pauses count only in the term in which they were made.
  Status CheckLeadsIn(Term term) const {
    if (term != Term() && term == LeadingTerm()) return OkStatus();
    return {ErrorCode::kUnavailable, "this metaserver is no longer the leader"};
  }
  Status CheckHasEras() const {
    if (eras != nullptr) return OkStatus();
    return {ErrorCode::kNotSupported, "this metaserver cannot query disks"};
  }

  ReplicatedState& state;
  const Clock& clock;
  Notices& notices;
  LeaseTable& leases;
  Proposer& proposer;
  const ClusterSpace& space;
  TaskLoop& loop;
  Eras* eras = nullptr;
  // Whether mounts are still marking the files that a power loss has damaged (decision 0062).
  std::function<bool()> awaits_loss_marks = [] { return false; };
};

}  // namespace cairn
