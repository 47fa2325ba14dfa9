// Runs the recovery job of each group that this disk leads. The job takes the group from peering
// through activation to serving, and then backfills its syncing members.
#pragma once

#include "chunkserver/replication/core/witnesses.h"
#include "chunkserver/replication/integrity/block_repair.h"
#include "chunkserver/replication/parts.h"
#include "chunkserver/replication/recovery/activation.h"
#include "chunkserver/replication/recovery/backfiller.h"
#include "chunkserver/replication/recovery/member_probes.h"
#include "chunkserver/replication/write/write_forwarder.h"

namespace cairn {

// A group has one job at a time, and a few groups run at once. Clients wait for peering, so that
// has threads of its own and never queues behind a backfill. Thread-safe.
class RecoveryScheduler {
 public:
  RecoveryScheduler(const ReplicationParts& parts, BlockRepair& repair, WriteForwarder& forwarder,
                    const PeeringLimits& limits)
      : parts_(parts),
        repair_(repair),
        limits_(limits),
        probes_(parts.peer_health),
        backfiller_(parts, repair, probes_, forwarder, limits),
        activation_(parts, backfiller_, limits) {}

  // Has the job look whether there is work. It repeats what fails while this disk is the primary.
  void GroupChanged(PlacementGroup& group);

 private:
  enum class Pool { kPeering, kBackground };

  void Schedule(PlacementGroup& group, Duration delay);
  void Run(PlacementGroup& group, Pool pool);
  Status Work(PlacementGroup& group, Pool pool);
  Status RebuildParts(PlacementGroup& group, const GroupRowPtr& row);
  Status BringIntoService(PlacementGroup& group, const GroupRowPtr& row);
  Status BackfillOneMember(const Assignment& assignment);

  const ReplicationParts& parts_;
  BlockRepair& repair_;
  const PeeringLimits& limits_;
  MemberProbes probes_;
  Backfiller backfiller_;
  Activation activation_;
};

}  // namespace cairn
