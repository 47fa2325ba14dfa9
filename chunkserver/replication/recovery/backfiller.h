// Brings a syncing member up to date, and has it made active. Writes may go on meanwhile.
#pragma once

#include <optional>

#include "chunkserver/replication/core/witnesses.h"
#include "chunkserver/replication/integrity/block_repair.h"
#include "chunkserver/replication/parts.h"
#include "chunkserver/replication/recovery/member_probes.h"
#include "chunkserver/replication/write/write_forwarder.h"

namespace cairn {

// Only a group's recovery job may call this for that group. Calls block. Thread-safe.
class Backfiller {
 public:
  Backfiller(const ReplicationParts& parts, BlockRepair& repair, MemberProbes& probes,
             WriteForwarder& forwarder, const PeeringLimits& limits)
      : parts_(parts), repair_(repair), probes_(probes), forwarder_(forwarder), limits_(limits) {}

  // On success the member is active, and the table knows the new epoch. Any other new epoch makes
  // this fail. `limit` ends the calls that compare, copy and sync.
  Status Run(const GroupRowPtr& row, ServerId server, std::optional<Deadline> limit);

 private:
  Status CompareAll(PlacementGroup& group, RemoteMember& member, const BackfillHandle& backfill);
  Status CheckWorthWaiting(const RemoteMember& member, bool has_limit) const;
  Status Announce(const RemoteMember& member, Incarnation incarnation);

  const ReplicationParts& parts_;
  BlockRepair& repair_;
  MemberProbes& probes_;
  WriteForwarder& forwarder_;
  const PeeringLimits& limits_;
};

}  // namespace cairn
