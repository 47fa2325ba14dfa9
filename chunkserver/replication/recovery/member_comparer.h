// Makes one member equal to its primary, chunk by chunk. If the summaries of a chunk are equal,
// that costs one row. Otherwise the blocks are compared, and the differing ones are sent.
#pragma once

#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "chunkserver/replication/group/backfill_handle.h"
#include "chunkserver/replication/integrity/block_repair.h"
#include "chunkserver/replication/parts.h"
#include "chunkserver/replication/peers/chunk_sender.h"
#include "chunkserver/replication/peers/remote_member.h"
#include "chunkserver/replication/recovery/extra_chunks.h"

namespace cairn {

// Calls block, so this is for worker threads. Thread-compatible, but CompareChunk() and
// MarkIfEqual() are thread-safe.
class MemberComparer {
 public:
  // A syncing member needs a `backfill`. An active one is compared only during peering, while
  // nothing is written, and has none.
  MemberComparer(const ReplicationParts& parts, BlockRepair& repair, RemoteMember& member,
                 std::optional<BackfillHandle> backfill = std::nullopt,
                 ChunkSender::Mode mode = ChunkSender::Mode::kReplace)
      : parts_(parts),
        repair_(repair),
        member_(member),
        backfill_(std::move(backfill)),
        sender_(parts.disk, member, mode),
        extra_(parts, repair, member) {}

  // Compares the chunks that are in the scope on either side. Those that only an active member has
  // are left alone. REQUIRES: the member's listing is of this scope.
  Status Compare(ListScope scope);
  // Does the same, but returns the chunks that differ instead of copying them, sorted by id.
  Result<std::vector<ChunkInfo>> FindDifferences(ListScope scope);
  // The same for these chunks. REQUIRES: they are sorted, and the member's listing is of them.
  Result<std::vector<ChunkInfo>> FindDifferences(std::span<const ChunkId> ids);
  // Compares one chunk, whatever was listed, and holds it meanwhile. Returns the bytes sent.
  // If the chunk is still as `sent` describes it, the member has all its blocks, and none is
  // hashed.
  Result<uint64_t> CompareChunk(ChunkId id, const std::optional<ChunkInfo>& sent = std::nullopt);
  // Returns whether the chunk is here as `theirs` says. It then counts as compared.
  Result<bool> MarkIfEqual(const v1::ChunkSummary& theirs);

  ChunkSender& sender() { return sender_; }

 private:
  // Compares the chunks of the member's listing that the walk over this disk will not meet.
  Status CompareUnmet(ListScope scope);
  Status MarkOrAdd(const ChunkInfo& info, std::vector<ChunkInfo>& differing);
  Result<uint64_t> CompareHeld(ChunkId id, const std::optional<ChunkInfo>& sent);

  const ReplicationParts& parts_;
  BlockRepair& repair_;
  RemoteMember& member_;
  const std::optional<BackfillHandle> backfill_;
  ChunkSender sender_;
  ExtraChunks extra_;
};

}  // namespace cairn
