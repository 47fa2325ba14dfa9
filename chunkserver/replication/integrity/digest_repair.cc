#include "chunkserver/replication/integrity/digest_repair.h"

#include "chunkserver/replication/core/chunk_difference.h"
#include "chunkserver/replication/integrity/chunk_merge.h"
#include "chunkserver/replication/peers/chunk_sender.h"
#include "common/logging.h"

namespace cairn {

Result<uint64_t> DigestRepair::Run() {
  RETURN_IF_ERROR(member_.FetchListing(ListScope::kAll));
  const ChunkListing& listing = member_.listing();
  uint64_t mended = 0;
  const auto mend_if_different = [&](const ChunkInfo& own) -> Status {
    const auto found = listing.find(own.id);
    if (found == listing.end() || !DiffersInBlocksOnly(own, found->second)) return OkStatus();
    ASSIGN_OR_RETURN(const bool differed, Mend(own.id));
    mended += differed ? 1 : 0;
    return OkStatus();
  };
  RETURN_IF_ERROR(parts_.disk.ForEachChunk(member_.row()->id, ListScope::kAll, mend_if_different));
  return mended;
}

// The two listings are from different moments, so the chunk is compared again while it is held.
Result<bool> DigestRepair::Mend(ChunkId id) {
  const GroupRow& row = *member_.row();
  const HeldChunk held(parts_.disk.GateOf(id), Deadline::After(kCompareHoldWait));
  if (!held.ok()) return Fail(ErrorCode::kBusy, "chunk {} is being written", id);
  RETURN_IF_ERROR(parts_.table.CheckLeaseAndEpoch(row.id, row.epoch));
  ASSIGN_OR_RETURN(const std::optional<ChunkBlocks> own, parts_.disk.store().Blocks(id));
  if (!own.has_value()) return false;
  ASSIGN_OR_RETURN(const auto theirs, member_.FetchBlockList(id));
  if (theirs.absent() || !DiffersInBlocksOnly(own->info, theirs.summary())) return false;
  ASSIGN_OR_RETURN(const std::vector<ChunkCopy> copies, FetchSameVersion(*own));
  if (!AreTwins(copies.front().blocks.info, own->info)) {
    LOG_ERROR("the other members agree on other blocks of this version, taken chunk={} pg={}", id,
              row.id);
    parts_.groups.Of(row).CompareAgain(id);
    return ChunkMerge(parts_, repair_, row, copies).Run();
  }
  LOG_ERROR("a member has other blocks of the same version, made equal chunk={} pg={} server={}",
            id, row.id, member_.server());
  ChunkSender sender(parts_.disk, member_, ChunkSender::Mode::kMend);
  RETURN_IF_ERROR(sender.SendDifferences(*own, theirs));
  return true;
}

Result<std::vector<ChunkCopy>> DigestRepair::FetchSameVersion(const ChunkBlocks& own) {
  const ServerId self = parts_.table.self();
  std::vector<ChunkCopy> copies = {{.server = self, .blocks = own}};
  for (const ServerId server : member_.row()->Active(self)) {
    RemoteMember other(parts_.peers, member_.row(), server);
    ASSIGN_OR_RETURN(const auto blocks, other.FetchBlockList(own.info.id));
    if (blocks.absent()) continue;
    ASSIGN_OR_RETURN(ChunkCopy copy, CopyOfListing(server, blocks));
    ChunkInfo& info = copy.blocks.info;
    info.id = own.info.id;
    if (Covers(info, own.info) && Covers(own.info, info)) copies.push_back(std::move(copy));
  }
  RankCopies(copies, self);
  return copies;
}

}  // namespace cairn
