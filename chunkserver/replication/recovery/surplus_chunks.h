// Deletes chunks of groups that this server is no member of any more: it was replaced while it was
// away, or its copy has moved to another server. This goes slowly, in the background. In the first
// case nobody has compared them with the remaining copies, so they are set aside (decision 0026).
#pragma once

#include "chunkserver/replication/parts.h"

namespace cairn {

// Thread-safe.
class SurplusChunks {
 public:
  explicit SurplusChunks(const ReplicationParts& parts) : parts_(parts) {}

  // Looks whether there is something of the group here that should not be. A server leaves a group
  // only when all copies wanted are active without it, so nothing is deleted that is still needed.
  void GroupChanged(const Assignment& assignment);

 private:
  bool IsOut(const Assignment& assignment) const;
  void Schedule(PgId group, Duration delay);
  void DeleteSome(PgId group);
  // kStaleEpoch: the group has moved on, perhaps with this server.
  Status Delete(const GroupRow& group, ChunkId id);

  const ReplicationParts& parts_;
};

}  // namespace cairn
