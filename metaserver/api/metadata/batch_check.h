// Checks every command in the batch of a confined mount before the batch is proposed (rule L16).
// A mount that keeps the rules passes always, because a refusal loses what it has answered.
#pragma once

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/synchronization/mutex.h"
#include "metaserver/leader/access/authorizer.h"
#include "metaserver/leader/sessions/lease_table.h"

namespace cairn {

struct CheckedBatch {
  // The session may say that it has a lease on these inodes, and that it has open those that map to
  // true, which are regular files.
  absl::flat_hash_map<InodeId, bool> inodes;
  // It is false if the principal can no longer get to a directory that the batch has changed.
  bool is_in_reach = true;
};

// Thread-safe.
class BatchCheck {
 public:
  BatchCheck(ReplicatedState& state, const LeaseTable& leases, const Authorizer& authorizer)
      : state_(state), leases_(leases), authorizer_(authorizer) {}

  // `command` is the batch as it will be proposed. After a success, End() must follow once views
  // show it or it has failed. kInternal: the batch breaks a rule, and the session must end.
  // kUnavailable: another batch of the session is under way.
  Result<CheckedBatch> Begin(const Principal& principal, const v1::Command& command);
  void End(SessionId session);

 private:
  class Run;

  ReplicatedState& state_;
  const LeaseTable& leases_;
  const Authorizer& authorizer_;
  absl::Mutex mu_;
  // A batch is checked against the applied rows, so each session has one under way at most.
  absl::flat_hash_set<SessionId> under_way_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
