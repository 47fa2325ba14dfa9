#include "chunkserver/replication/recovery/throttled_copy.h"

#include <algorithm>

#include "chunkserver/replication/core/chunk_difference.h"

namespace cairn {
namespace {

// Neither a client's request nor a write to the chunk waits for more than one such piece.
constexpr uint32_t kBlocksPerThrottledPiece = kMaxTransferBytes / kBlockSize / 4;

}  // namespace

Result<uint64_t> ThrottledCopy::Prepare(const ChunkInfo& info) {
  uint64_t left = PresentBytes(info);
  // Before the epoch is activated, clients only wait for this copy.
  if (!member_.row()->activated) return left;
  if (parts_.disk.throttle().ClientsAreHere()) {
    ASSIGN_OR_RETURN(const uint64_t sent, SendAhead(info.id));
    left -= std::min(sent, left);
  }
  return left;
}

Status ThrottledCopy::AwaitThrottle(uint64_t bytes) {
  if (bytes == 0 || !member_.row()->activated) return OkStatus();
  parts_.disk.queue().YieldToClients();
  const Duration wait =
      parts_.disk.throttle().Take(bytes, parts_.table.settings().copy_bytes_per_second());
  if (wait == Duration::zero() || parts_.workers.background.Pause(wait)) return OkStatus();
  return Status::Error(ErrorCode::kCancelled, "this server stops");
}

Result<uint64_t> ThrottledCopy::SendAhead(ChunkId id) {
  uint64_t sent = 0;
  ASSIGN_OR_RETURN(const std::optional<ChunkBlocks> own, parts_.disk.store().Blocks(id));
  if (!own.has_value()) return sent;
  ASSIGN_OR_RETURN(const auto theirs, member_.FetchBlockList(id));
  RETURN_IF_ERROR(sender_.KeepIfOverruled(own->info, theirs));
  const ChunkInfo half = HalfCopiedRow(own->info, theirs);
  const std::vector<bool> differing = DifferenceOf(*own, theirs).copy;
  for (const BlockRange piece : PiecesOf(differing, kBlocksPerThrottledPiece)) {
    const uint64_t bytes = uint64_t{piece.count()} * kBlockSize;
    RETURN_IF_ERROR(AwaitThrottle(bytes));
    ASSIGN_OR_RETURN(const bool goes_on, SendPiece(own->info, half, piece));
    if (!goes_on) break;
    sent += bytes;
    backfill_.AddProgress({.done_bytes = bytes, .copied_bytes = bytes});
  }
  return sent;
}

Result<bool> ThrottledCopy::SendPiece(const ChunkInfo& planned, const ChunkInfo& row,
                                      BlockRange piece) {
  const HeldChunk held(parts_.disk.GateOf(planned.id), Deadline::After(kCompareHoldWait));
  if (!held.ok()) return false;
  RETURN_IF_ERROR(parts_.table.CheckLeaseAndEpoch(member_.row()->id, member_.row()->epoch));
  ASSIGN_OR_RETURN(const std::optional<ChunkInfo> now, parts_.disk.store().Info(planned.id));
  const bool same =
      now.has_value() && now->version == planned.version && now->generation == planned.generation;
  if (!same) return false;
  const Status sent = sender_.SendPiece(row, piece);
  if (sent.code() == ErrorCode::kCorruption) return false;
  RETURN_IF_ERROR(sent);
  return true;
}

}  // namespace cairn
