// Whether a write may be given its place in the order (rule C7): what is refused here was never
// ordered anywhere, what passes is finished by every member or costs one its place.
#pragma once

#include "chunkserver/replication/group_table.h"
#include "chunkserver/replication/pending_write.h"
#include "chunkserver/replication/replica_context.h"

namespace cairn {

// Thread-safe.
class WriteAdmission {
 public:
  explicit WriteAdmission(ReplicaContext& context) : context_(context) {}

  // kFenced, kNotPrimary, kBelowMinActive; kNoSpace: here or on a member; kUnavailable: a member
  // was full a while ago, and is asked again. A write that takes no room, for it makes a hole or
  // all its blocks have theirs, passes full disks: that is what a file was given room for.
  Status Admit(const Standing& standing, const v1::WriteChunkRequest& request, BlockRange range);

 private:
  Status CheckRoom(const Group& group);
  bool TakesRoom(const v1::WriteChunkRequest& request, BlockRange range);
  void AskSpace(ServerId server);

  ReplicaContext& context_;
};

}  // namespace cairn
