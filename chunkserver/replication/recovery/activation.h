// The step between peering and serving: the metaserver records the epoch as activated (rules C1 and
// C3, decision 0005).
#pragma once

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "chunkserver/replication/core/witnesses.h"
#include "chunkserver/replication/parts.h"
#include "chunkserver/replication/recovery/backfiller.h"

namespace cairn {

// Only a group's recovery job may call this for that group. Calls block. Thread-safe.
class Activation {
 public:
  Activation(const ReplicationParts& parts, Backfiller& backfiller, const PeeringLimits& limits)
      : parts_(parts), backfiller_(backfiller), limits_(limits) {}

  // If the activation would make this disk the group's only source, a partner is backfilled
  // instead. That begins a new epoch, which the next call activates.
  Status Run(const GroupRowPtr& row);

 private:
  // Returns whether a partner has become active.
  Result<bool> BackfillPartner(const GroupRowPtr& row);
  // Returns the time that is left for the partners of all groups.
  Duration SpendOnPartners(Duration spent);

  const ReplicationParts& parts_;
  Backfiller& backfiller_;
  const PeeringLimits& limits_;
  SystemClock clock_;
  absl::Mutex mu_;
  Duration spent_on_partners_ ABSL_GUARDED_BY(mu_){};
};

}  // namespace cairn
