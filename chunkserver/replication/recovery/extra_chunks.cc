#include "chunkserver/replication/recovery/extra_chunks.h"

#include <vector>

#include "chunkserver/replication/core/wire.h"
#include "chunkserver/replication/peers/chunk_sender.h"
#include "chunkserver/replication/read/absence_check.h"
#include "common/logging.h"

namespace cairn {

Status ExtraChunks::LookUp(std::span<const ChunkId> ids) {
  ASSIGN_OR_RETURN(wanted_, FetchWanted(ids));
  return OkStatus();
}

Result<std::set<ChunkId>> ExtraChunks::FetchWanted(std::span<const ChunkId> ids) {
  return parts_.reports.SelectChunks(
      ids, [](const v1::ChunkUse& use) { return use.listed() && !use.unlinked(); });
}

Result<std::optional<ChunkBlocks>> ExtraChunks::Settle(ChunkId id) {
  if (!wanted_.contains(id)) return SetAside(id);
  // The file may have been cut since the first answer. Now its trim has to wait for the chunk.
  ASSIGN_OR_RETURN(const std::set<ChunkId> still_wanted, FetchWanted({&id, 1}));
  if (still_wanted.empty()) return SetAside(id);
  const Status taken = TakeOver(id);
  if (taken.code() == ErrorCode::kCorruption) {
    LOG_ERROR("cannot copy a chunk from its replica chunk={} server={} reason={}", id,
              member_.server(), taken);
    return std::nullopt;
  }
  RETURN_IF_ERROR(taken);
  ASSIGN_OR_RETURN(std::optional<ChunkBlocks> own, parts_.disk.store().Blocks(id));
  if (!own.has_value()) return SetAside(id);
  for (const ServerId server : member_.row()->Active(parts_.table.self())) {
    RemoteMember replica(parts_.peers, member_.row(), server);
    ASSIGN_OR_RETURN(const auto theirs, replica.FetchBlockList(id));
    if (!theirs.absent()) continue;
    ChunkSender sender(parts_.disk, replica);
    ASSIGN_OR_RETURN(const BlockDifference difference, sender.FindDifference(*own, theirs));
    RETURN_IF_ERROR(sender.SendDifferences(*own, theirs, difference));
  }
  return own;
}

Result<std::optional<ChunkBlocks>> ExtraChunks::SetAside(ChunkId id) {
  RETURN_IF_ERROR(member_.SetAside(id));
  return std::nullopt;
}

// The member may have missed writes, so its copy is taken only if no active member has one.
Status ExtraChunks::TakeOver(ChunkId id) {
  const GroupRow& row = *member_.row();
  parts_.groups.Of(row).CompareAgain(id);
  for (const ServerId server : row.Active(parts_.table.self())) {
    RETURN_IF_ERROR(repair_.RecoverMissing(row, id, server));
    if (!parts_.disk.LacksChunk(id)) return OkStatus();
  }
  if (IsHalfCopy(InfoOf(member_.listing().at(id)))) return OkStatus();
  // Over a lower layer, the chunk may hold nothing but a write that the group has gone on without.
  const auto must_exist = [](const v1::ChunkUse& use) {
    return use.listed() && !use.may_lie_below();
  };
  ASSIGN_OR_RETURN(const auto required, parts_.reports.SelectChunks({&id, 1}, must_exist));
  if (required.empty()) {
    ASSIGN_OR_RETURN(const bool may_be_unwritten, MayBeUnwritten(parts_, row, id));
    if (may_be_unwritten) return OkStatus();
  }
  LOG_ERROR(
      "chunk missing on all active replicas; restored from one that was offline and may have "
      "missed writes chunk={} pg={} server={}",
      id, row.id, member_.server());
  RETURN_IF_ERROR(repair_.RecoverMissing(row, id, member_.server()));
  Status synced = parts_.disk.store().Sync({&id, 1});
  parts_.disk.StopIfFailed(synced);
  return synced;
}

}  // namespace cairn
