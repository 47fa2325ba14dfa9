// Decides whether a write may be ordered (rule C7). One that is refused here has happened nowhere.
// One that passes is finished by every member, or that member is removed from the group.
#pragma once

#include "chunkserver/replication/core/block_range.h"
#include "chunkserver/replication/map/group_table.h"
#include "chunkserver/replication/parts.h"

namespace cairn {

// Thread-safe.
class WriteAdmission {
 public:
  explicit WriteAdmission(const ReplicationParts& parts) : parts_(parts) {}

  // kFenced, kNotPrimary, kBelowMinActive; kNoSpace: here or on a member; kUnavailable: a member
  // was full a while ago, and is asked again. A write that makes a hole or only overwrites takes
  // no room, and passes full disks. Mapped pages that need space only because the old blocks are
  // kept never get kNoSpace: they use a reserve, or wait.
  Status Admit(const Assignment& assignment, const v1::WriteChunkRequest& request, BlockRange range,
               bool has_bases);
  // Makes those of the checks that need no disk.
  Status CheckSessionAndGroup(const Assignment& assignment,
                              const v1::WriteChunkRequest& request) const;

 private:
  Status CheckRoom(const GroupRow& group);
  bool IsOverwrite(const v1::WriteChunkRequest& request, BlockRange range, bool has_bases);
  bool HasMappedReserve(const GroupRow& group);
  void AskSpace(ServerId server);

  const ReplicationParts& parts_;
};

}  // namespace cairn
