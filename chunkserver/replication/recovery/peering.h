// One attempt of a new primary to make the copies of its group equal (rules C6 and C8). After it,
// no later change of primary can undo what a read has shown.
#pragma once

#include <list>
#include <utility>
#include <vector>

#include "chunkserver/replication/core/witnesses.h"
#include "chunkserver/replication/integrity/block_repair.h"
#include "chunkserver/replication/parts.h"
#include "chunkserver/replication/peers/remote_member.h"
#include "chunkserver/replication/recovery/chunk_collector.h"
#include "chunkserver/replication/recovery/member_probes.h"

namespace cairn {

// Only the group's recovery job may use this. Calls block. Thread-compatible.
class Peering {
 public:
  Peering(const ReplicationParts& parts, BlockRepair& repair, MemberProbes& probes,
          const PeeringLimits& limits, GroupRowPtr row)
      : parts_(parts),
        repair_(repair),
        probes_(probes),
        limits_(limits),
        row_(std::move(row)),
        group_(parts.groups.Of(*row_)) {}

  // Waits for older operations, collects what the witnesses have, heals suspect blocks, and makes
  // every replica equal to this disk. The group then leaves its phase of peering.
  Status Run();

 private:
  Status HearReplicas();
  // Adds the returning members that answer. kUnavailable: the group has to wait for another one.
  Status HearReturning();
  // Returns whether the group still waits for a silent witness.
  bool IsPatient(bool has_witness);
  // Returns whether the sums over all versions agree afterwards.
  Result<bool> Equalize(ChunkCollector& collector, ListScope scope);
  Status Collect(ChunkCollector& collector, ListScope scope);
  Status ChoosePartners();
  // Passes the status on. A replica that sends heartbeats but does not do what peering asks would
  // keep the group from serving for ever, so it is reported.
  Status ReportIfAtFault(const RemoteMember& replica, Status status);

  const ReplicationParts& parts_;
  BlockRepair& repair_;
  MemberProbes& probes_;
  const PeeringLimits& limits_;
  const GroupRowPtr row_;
  PlacementGroup& group_;
  SystemClock clock_;
  std::list<RemoteMember> replicas_;
  std::list<RemoteMember> returning_;  // They were active in the last activated epoch.
  std::vector<Witness> witnesses_;     // Those of both kinds that have answered.
  bool expects_witness_ = false;       // A further one may still answer.
};

}  // namespace cairn
