#include "chunkserver/replication/integrity/fsck_path.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "chunkserver/replication/core/wire.h"

namespace cairn {

void FsckPath::ListStored(const ListStoredCall& call) {
  parts_.workers.disk.Submit(call.deadline(), [this, call] {
    const v1::ListStoredRequest& request = call.request();
    const Status leased = parts_.table.CheckLease();
    if (!leased.ok()) return call.Fail(leased);
    std::optional<ChunkId> after;
    if (request.after_inode() != 0) {
      after = ChunkId{InodeId(request.after_inode()), request.after_index()};
    }
    const Result<std::vector<StoredChunk>> chunks =
        parts_.disk.store().ListStored(after, request.limit());
    parts_.disk.StopIfFailed(chunks);
    if (!chunks.has_value()) return call.Fail(chunks.error());
    v1::ListStoredResponse response;
    for (const StoredChunk& chunk : *chunks) {
      v1::StoredChunk& stored = *response.add_chunks();
      stored.set_inode(chunk.id.inode.value);
      stored.set_index(chunk.id.index);
      stored.set_group(chunk.group.value);
      stored.set_bytes(chunk.bytes);
      if (!request.with_summaries()) continue;
      const Result<std::optional<ChunkInfo>> info = parts_.disk.store().Info(chunk.id);
      parts_.disk.StopIfFailed(info);
      if (!info.has_value()) return call.Fail(info.error());
      if (info->has_value()) *stored.mutable_summary() = SummaryOf(**info);
    }
    // Other disks have the same file, so one that cannot be read is left out.
    v1::ClusterMap saved;
    if (request.with_summaries() && request.after_index() == UINT32_MAX &&
        saved.ParseFromString(parts_.disk.store().LoadPools().value_or(""))) {
      response.mutable_pools()->Swap(saved.mutable_pools());
    }
    response.set_end(chunks->size() < request.limit());
    call.Reply(response);
  });
}

void FsckPath::SetAside(const SetAsideCall& call) {
  parts_.workers.disk.Submit(call.deadline(), [this, call] {
    v1::SetAsideResponse response;
    for (const v1::StoredChunk& chunk : call.request().chunks()) {
      const ChunkId id{InodeId(chunk.inode()), chunk.index()};
      const Result<bool> done = call.request().restoring()
                                    ? SetAsideForRestore(id, PgId(chunk.group()))
                                    : SetOneAside(id, PgId(chunk.group()), call.deadline());
      parts_.disk.StopIfFailed(done);
      if (!done.has_value()) return call.Fail(done.error());
      response.set_set_aside(response.set_aside() + (*done ? 1 : 0));
    }
    call.Reply(response);
  });
}

// Nobody can write to a group that is not known here. A request that comes late finds it known.
Result<bool> FsckPath::SetAsideForRestore(ChunkId id, PgId group) {
  RETURN_IF_ERROR(parts_.table.CheckLease());
  const HeldChunk held(parts_.disk.GateOf(id), Deadline::After(kHoldWait));
  if (!held.ok() || parts_.table.Current(group).row != nullptr) {
    return Fail(ErrorCode::kBusy, "placement group {} is in service", group);
  }
  return parts_.disk.store().SetAsideNow(id, group);
}

Result<bool> FsckPath::SetOneAside(ChunkId id, PgId group, Deadline deadline) {
  RETURN_IF_ERROR(parts_.table.CheckLease());
  const Assignment assignment = parts_.table.Current(group);
  // A group that is not known here has no comparison that could be mistaken.
  if (assignment.row == nullptr) return SetHeldAside(id, group, deadline);
  ASSIGN_OR_RETURN(const EpochOperation operation,
                   parts_.groups.BeginOperation(group, assignment.row->epoch));
  if (assignment.role == OwnRole::kPrimary && !operation.group.IsServing()) {
    // Peering would fetch the chunk back from a member that still has it.
    return Fail(ErrorCode::kBusy, "placement group {} is still comparing its replicas", group);
  }
  return SetHeldAside(id, group, deadline);
}

Result<bool> FsckPath::SetHeldAside(ChunkId id, PgId group, Deadline deadline) {
  const HeldChunk held(parts_.disk.GateOf(id),
                       Deadline::After(std::min(kHoldWait, deadline.Left())));
  if (!held.ok()) return Fail(ErrorCode::kBusy, "chunk {} is in use", id);
  // What the metaserver has read of the file is too old after the deadline (rule C11).
  if (deadline.Passed())
    return Fail(ErrorCode::kDeadlineExceeded, "timed out before chunk {} could be quarantined", id);
  ASSIGN_OR_RETURN(const bool done, parts_.disk.store().SetAside(id, group));
  if (!done) return false;
  held.gate().NoteReplaced();
  parts_.disk.damage().Remove(id);
  if (PlacementGroup* known = parts_.groups.Find(group)) known->CompareAgain(id);
  return true;
}

}  // namespace cairn
