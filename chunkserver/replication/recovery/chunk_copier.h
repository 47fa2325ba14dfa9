// Copies the chunks that differ to a syncing member. Several lanes each take the next job, and each
// has another active member as its source. A chunk is held only for one piece at a time, and is
// compared at the end, which finds what was written meanwhile (decision 0041).
#pragma once

#include <atomic>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "chunkserver/replication/core/copy_plan.h"
#include "chunkserver/replication/group/backfill_handle.h"
#include "chunkserver/replication/parts.h"
#include "chunkserver/replication/recovery/member_comparer.h"
#include "chunkserver/replication/recovery/piece_pacer.h"

namespace cairn {

// It is used once. Calls block, so this is for worker threads. Thread-compatible.
class ChunkCopier {
 public:
  ChunkCopier(const ReplicationParts& parts, RemoteMember& member, MemberComparer& comparer,
              const BackfillHandle& backfill)
      : parts_(parts),
        member_(member),
        comparer_(comparer),
        backfill_(backfill),
        pacer_(parts, member.row()) {}

  // On success each of these chunks has been compared. REQUIRES: they are sorted by id.
  Status Copy(std::span<const ChunkInfo> differing);

 private:
  struct Lane {
    ServerId source;  // The primary takes the place of one that does not answer.
  };
  // One chunk on its way.
  struct Transfer {
    ChunkBlocks own;
    ChunkInfo half;  // The member records this row with each piece.
    Lane& lane;
    ServerId source;
    bool compares_hashes = false;  // Otherwise a chunk that changes is copied whole again.
    uint64_t sent_bytes = 0;
    bool has_changed = false;
    bool is_broken_off = false;
  };
  struct SentAhead {
    uint64_t bytes = 0;
    std::optional<ChunkInfo> whole;  // The member has all blocks of this state of the chunk.
  };
  struct Batch {
    v1::InstallChunksRequest request;
    std::vector<Payload> data;  // of each chunk
    uint64_t size_bytes = 0;
    std::map<ChunkId, v1::ChunkSummary> installed;
  };

  void RunLane(ServerId source);
  Status CopyChunk(const ChunkInfo& info, Lane& lane);
  // Sends the differing blocks piece by piece.
  Result<SentAhead> SendAhead(ChunkId id, Lane& lane);
  // Updates `transfer.own` after a write. Returns false if the transfer cannot continue.
  // REQUIRES: the chunk is held.
  Result<bool> FollowChanges(Transfer& transfer);
  // Breaks the transfer off if the chunk was truncated, or if a block of the piece is damaged.
  Result<SentPiece> SendPiece(Transfer& transfer, BlockRange piece);
  Status CopyBatch(std::span<const ChunkInfo> chunks, Lane& lane);
  // Leaves out a chunk that is gone, damaged, sparse or too large by now.
  Status AddToBatch(ChunkId id, Batch& batch);
  Result<SentPiece> SendBatch(std::span<const ChunkInfo> chunks, Batch& batch);
  v1::CopyCharge ChargeFor(uint64_t bytes) const;

  const ReplicationParts& parts_;
  RemoteMember& member_;
  MemberComparer& comparer_;
  const BackfillHandle& backfill_;
  PiecePacer pacer_;
  std::vector<CopyJob> jobs_;  // They are constant while the lanes run.
  std::atomic<size_t> next_job_ = 0;
};

}  // namespace cairn
