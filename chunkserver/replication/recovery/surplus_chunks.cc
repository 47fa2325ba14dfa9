#include "chunkserver/replication/recovery/surplus_chunks.h"

#include "common/logging.h"

namespace cairn {
namespace {
constexpr size_t kAtOnce = 100;
constexpr Duration kBreak = std::chrono::milliseconds(20);  // It leaves the disk to clients.
constexpr Duration kSurplusRetry = std::chrono::seconds(1);
}  // namespace

bool SurplusChunks::IsOut(const Assignment& assignment) const {
  return assignment.row != nullptr && assignment.row->activated &&
         !assignment.row->IsMember(parts_.table.self());
}

void SurplusChunks::GroupChanged(const Assignment& assignment) {
  if (!IsOut(assignment)) return;
  // A missing chunk is not among those deleted below, and its removal no longer comes here.
  for (const auto& [id, group] : parts_.disk.damage().List()) {
    if (group == assignment.row->id) parts_.disk.damage().Remove(id);
  }
  if (parts_.disk.store().Usage(assignment.row->id).chunks == 0) return;
  if (!parts_.groups.Of(*assignment.row).SetDeleting(true)) return;
  LOG_INFO(
      "deleting the chunks of a placement group no longer assigned to this disk pg={} chunks={}",
      assignment.row->id, parts_.disk.store().Usage(assignment.row->id).chunks);
  Schedule(assignment.row->id, Duration::zero());
}

void SurplusChunks::Schedule(PgId group, Duration delay) {
  parts_.workers.background.RunAfter(delay, [this, group] { DeleteSome(group); });
}

void SurplusChunks::DeleteSome(PgId group) {
  const Assignment assignment = parts_.table.Current(group);
  const auto chunks = parts_.disk.store().List(group, std::nullopt, kAtOnce);
  Status status = internal::StatusOf(chunks);
  const bool over = !IsOut(assignment) || (status.ok() && chunks->empty()) ||
                    status.code() == ErrorCode::kDiskFailed;
  if (over) {
    parts_.groups.Of(*assignment.row).SetDeleting(false);
    // What changed since was not looked at while this was under way.
    if (status.ok()) GroupChanged(parts_.table.Current(group));
    return;
  }
  for (size_t i = 0; status.ok() && i < chunks->size(); ++i) {
    status = Delete(*assignment.row, (*chunks)[i].id);
  }
  parts_.disk.StopIfFailed(status);
  Schedule(group, status.ok() ? kBreak : kSurplusRetry);
}

Status SurplusChunks::Delete(const GroupRow& group, ChunkId id) {
  // A backfill in a newer epoch waits for this operation, and then finds the chunk or not.
  ASSIGN_OR_RETURN(const EpochOperation operation,
                   parts_.groups.BeginOperation(group.id, group.epoch));
  const HeldChunk held(parts_.disk.GateOf(id), Deadline::After(kHoldWait));
  if (!held.ok()) return Status::Error(ErrorCode::kBusy, "chunk {} is in use", id);
  held.gate().NoteReplaced();
  parts_.disk.damage().Remove(id);
  ChunkStore& store = parts_.disk.store();
  return operation.group.was_active() ? store.Drop(id) : store.DropAside(id);
}

}  // namespace cairn
