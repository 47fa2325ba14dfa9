#include "chunkserver/replication/recovery/member_comparer.h"

#include <vector>

#include "chunkserver/replication/core/chunk_copy.h"
#include "chunkserver/replication/core/chunk_difference.h"
#include "chunkserver/replication/core/wire.h"
#include "chunkserver/replication/integrity/divergence_path.h"

namespace cairn {

Status MemberComparer::Compare(ListScope scope) {
  ASSIGN_OR_RETURN(const std::vector<ChunkInfo> differing, FindDifferences(scope));
  for (const ChunkInfo& info : differing) RETURN_IF_ERROR(CompareChunk(info.id));
  return OkStatus();
}

Result<std::vector<ChunkInfo>> MemberComparer::FindDifferences(ListScope scope) {
  RETURN_IF_ERROR(CompareUnmet(scope));
  std::vector<ChunkInfo> differing;
  const auto visit = [&](const ChunkInfo& info) { return MarkOrAdd(info, differing); };
  RETURN_IF_ERROR(parts_.disk.ForEachChunk(member_.row()->id, scope, visit));
  return differing;
}

Result<std::vector<ChunkInfo>> MemberComparer::FindDifferences(std::span<const ChunkId> ids) {
  RETURN_IF_ERROR(CompareUnmet(ListScope::kAll));
  std::vector<ChunkInfo> differing;
  for (const ChunkId id : ids) {
    ASSIGN_OR_RETURN(const std::optional<ChunkInfo> info, parts_.disk.store().Info(id));
    if (info.has_value()) RETURN_IF_ERROR(MarkOrAdd(*info, differing));
  }
  return differing;
}

Status MemberComparer::MarkOrAdd(const ChunkInfo& info, std::vector<ChunkInfo>& differing) {
  bool is_equal = false;
  if (IsListedEqual(member_.listing(), info)) {
    ASSIGN_OR_RETURN(is_equal, MarkIfEqual(member_.listing().at(info.id)));
  }
  if (!is_equal) differing.push_back(info);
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

// The summary is older, but still true: the member gets no write until the chunk is marked.
Result<bool> MemberComparer::MarkIfEqual(const v1::ChunkSummary& theirs) {
  const ChunkId id = InfoOf(theirs).id;
  const HeldChunk held(parts_.disk.GateOf(id), Deadline::After(kCompareHoldWait));
  if (!held.ok()) return Fail(ErrorCode::kBusy, "chunk {} is being written", id);
  ASSIGN_OR_RETURN(const std::optional<ChunkInfo> now, parts_.disk.store().Info(id));
  if (!now.has_value() || !IsEqualCopy(*now, theirs)) return false;
  if (backfill_) backfill_->MarkCompared(id);
  return true;
}

// A block that is damaged here must not be passed on as a hole, nor may the member's older one be
// taken for it. Without a good copy the comparison fails, and is tried again later.
Result<uint64_t> MemberComparer::CompareChunk(ChunkId id, const std::optional<ChunkInfo>& sent) {
  const auto hold_and_compare = [&]() -> Result<uint64_t> {
    const HeldChunk held(parts_.disk.GateOf(id), Deadline::After(kCompareHoldWait));
    if (!held.ok()) return Fail(ErrorCode::kBusy, "chunk {} is being written", id);
    return CompareHeld(id, sent);
  };
  Result<uint64_t> bytes = hold_and_compare();
  if (bytes.has_value() || bytes.error().code() != ErrorCode::kCorruption) return bytes;
  member_.ClearLastAnswer();  // A member that fetches the chunk also meets the damage here.
  RETURN_IF_ERROR(repair_.RepairRange(member_.row()->id, member_.row()->epoch, id, kWholeChunk));
  return hold_and_compare();
}

Result<uint64_t> MemberComparer::CompareHeld(ChunkId id, const std::optional<ChunkInfo>& sent) {
  RETURN_IF_ERROR(parts_.table.CheckLeaseAndEpoch(member_.row()->id, member_.row()->epoch));
  ASSIGN_OR_RETURN(std::optional<ChunkBlocks> own, parts_.disk.store().Blocks(id));
  if (!own.has_value() && !member_.is_active()) {
    ASSIGN_OR_RETURN(own, extra_.Settle(id));
  }
  uint64_t sent_bytes = 0;
  if (own.has_value()) {
    ASSIGN_OR_RETURN(const auto theirs, member_.FetchBlockList(id));
    if (!theirs.absent()) {
      ASSIGN_OR_RETURN(const ChunkCopy copy, CopyOfListing(member_.server(), theirs));
      RETURN_IF_ERROR(DivergencePath(parts_).SaveIfDiverged(repair_, *member_.row(), *own, copy));
    }
    // If copies with one history differ, either may be right. A scrub reports them (rule C15).
    const bool trusts_crcs = (sent && HaveSameHistory(*sent, own->info)) ||
                             HaveSameHistory(own->info, InfoOf(theirs.summary()));
    const Result<BlockDifference> difference =
        trusts_crcs ? DifferenceOf(*own, theirs) : sender_.FindDifference(*own, theirs);
    RETURN_IF_ERROR(difference);
    ASSIGN_OR_RETURN(sent_bytes, sender_.SendDifferences(*own, theirs, *difference));
  }
  if (backfill_) backfill_->MarkCompared(id);
  return sent_bytes;
}

}  // namespace cairn
