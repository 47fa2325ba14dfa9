#include "chunkserver/replication/recovery/member_comparer.h"

#include <vector>

#include "chunkserver/replication/core/chunk_difference.h"
#include "chunkserver/replication/recovery/throttled_copy.h"

namespace cairn {

Status MemberComparer::Compare(ListScope scope) {
  if (backfill_) RETURN_IF_ERROR(CountDifferences());
  RETURN_IF_ERROR(CompareUnmet(scope));
  return parts_.disk.ForEachChunk(member_.row()->id, scope,
                                  [this](const ChunkInfo& info) { return CompareMet(info); });
}

Status MemberComparer::CountDifferences() {
  BackfillProgress count;
  const auto add = [&](const ChunkInfo& info) {
    if (!IsListedEqual(member_.listing(), info)) count.total_bytes += PresentBytes(info);
    return OkStatus();
  };
  RETURN_IF_ERROR(parts_.disk.ForEachChunk(member_.row()->id, ListScope::kAll, add));
  backfill_->AddProgress(count);
  return OkStatus();
}

// This disk lacks those chunks, or they are sealed here and not there.
Status MemberComparer::CompareUnmet(ListScope scope) {
  std::vector<ChunkId> only_there;
  for (const auto& [id, summary] : member_.listing()) {
    ASSIGN_OR_RETURN(const std::optional<ChunkInfo> info, parts_.disk.store().Info(id));
    if (!info.has_value()) {
      if (!member_.is_active()) only_there.push_back(id);
      continue;
    }
    const bool will_be_met = scope == ListScope::kAll || !info->sealed;
    if (!will_be_met && !IsListedEqual(member_.listing(), *info)) RETURN_IF_ERROR(CompareChunk(id));
  }
  RETURN_IF_ERROR(extra_.LookUp(only_there));
  for (const ChunkId id : only_there) RETURN_IF_ERROR(CompareChunk(id));
  return OkStatus();
}

Status MemberComparer::CompareMet(const ChunkInfo& info) {
  if (IsListedEqual(member_.listing(), info)) {
    const HeldChunk held(parts_.disk.GateOf(info.id), Deadline::After(kCompareHoldWait));
    if (!held.ok()) return Status::Error(ErrorCode::kBusy, "chunk {} is being written", info.id);
    // The listing is older, but still true: the member gets no write until the chunk is marked.
    ASSIGN_OR_RETURN(const std::optional<ChunkInfo> now, parts_.disk.store().Info(info.id));
    if (now.has_value() && IsListedEqual(member_.listing(), *now)) {
      if (backfill_) backfill_->MarkCompared(info.id);
      return OkStatus();
    }
  }
  if (!backfill_) return CompareChunk(info.id);
  ThrottledCopy copy(parts_, member_, sender_, *backfill_);
  ASSIGN_OR_RETURN(const uint64_t left, copy.Prepare(info));
  const uint64_t copied_before = member_.copied_bytes();
  RETURN_IF_ERROR(CompareChunk(info.id));
  const uint64_t sent = member_.copied_bytes() - copied_before;
  backfill_->AddProgress({.done_bytes = left, .copied_bytes = sent});
  return copy.AwaitThrottle(sent);
}

// A block that is damaged here must not be passed on as a hole, nor may the member's older one be
// taken for it. Without a good copy the comparison fails, and is tried again later.
Status MemberComparer::CompareChunk(ChunkId id) {
  const auto hold_and_compare = [&] {
    const HeldChunk held(parts_.disk.GateOf(id), Deadline::After(kCompareHoldWait));
    if (!held.ok()) return Status::Error(ErrorCode::kBusy, "chunk {} is being written", id);
    return CompareHeld(id);
  };
  if (Status status = hold_and_compare(); status.code() != ErrorCode::kCorruption) return status;
  member_.ClearLastAnswer();  // A member that fetches the chunk also meets the damage here.
  RETURN_IF_ERROR(repair_.RepairRange(member_.row()->id, member_.row()->epoch, id, kWholeChunk));
  return hold_and_compare();
}

Status MemberComparer::CompareHeld(ChunkId id) {
  RETURN_IF_ERROR(parts_.table.CheckLeaseAndEpoch(member_.row()->id, member_.row()->epoch));
  ASSIGN_OR_RETURN(std::optional<ChunkBlocks> own, parts_.disk.store().Blocks(id));
  if (!own.has_value() && !member_.is_active()) {
    ASSIGN_OR_RETURN(own, extra_.Settle(id));
  }
  if (own.has_value()) {
    ASSIGN_OR_RETURN(const auto theirs, member_.FetchBlockList(id));
    RETURN_IF_ERROR(sender_.SendDifferences(*own, theirs));
  }
  if (backfill_) backfill_->MarkCompared(id);
  return OkStatus();
}

}  // namespace cairn
