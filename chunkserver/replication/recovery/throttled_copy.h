// Keeps a backfill within the throttle, without making a write wait for it.
#pragma once

#include <cstdint>

#include "chunkserver/replication/group/backfill_handle.h"
#include "chunkserver/replication/parts.h"
#include "chunkserver/replication/peers/chunk_sender.h"

namespace cairn {

// Calls block, so this is for the background workers. Thread-compatible.
class ThrottledCopy {
 public:
  ThrottledCopy(const ReplicationParts& parts, RemoteMember& member, ChunkSender& sender,
                const BackfillHandle& backfill)
      : parts_(parts), member_(member), sender_(sender), backfill_(backfill) {}

  // Comes before the chunk is held for its comparison. While there are clients, it sends the
  // differing blocks in small pieces, and waits before each. The comparison then finds what was
  // written meanwhile. Returns the chunk's bytes that have not been counted as progress yet.
  Result<uint64_t> Prepare(const ChunkInfo& info);
  // Charges the throttle. REQUIRES: no chunk is held.
  Status AwaitThrottle(uint64_t bytes);

 private:
  // Returns how many bytes were sent.
  Result<uint64_t> SendAhead(ChunkId id);
  // Returns false if the chunk is not as `planned` any more, or if a block of the piece is damaged.
  Result<bool> SendPiece(const ChunkInfo& planned, const ChunkInfo& row, BlockRange piece);

  const ReplicationParts& parts_;
  RemoteMember& member_;
  ChunkSender& sender_;
  const BackfillHandle& backfill_;
};

}  // namespace cairn
