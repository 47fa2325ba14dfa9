// Makes another member's copy of a chunk equal to this disk's. Only the blocks that differ travel.
#pragma once

#include <set>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "chunkserver/replication/core/block_range.h"
#include "chunkserver/replication/disk/own_disk.h"
#include "chunkserver/replication/peers/remote_member.h"

namespace cairn {

// Calls block, so this is for worker threads. kCorruption: a block is damaged on this disk.
// Thread-safe.
class ChunkSender {
 public:
  enum class Mode {
    kReplace,
    // The member keeps a copy aside of every chunk whose blocks change. This is for one that may
    // have writes which the primary has lost.
    kReplaceAndKeepAll,
    // The member serves, and refuses the blocks unless it has the same version and stamp.
    kMend,
  };

  ChunkSender(OwnDisk& disk, RemoteMember& member, Mode mode = Mode::kReplace)
      : disk_(disk), member_(member), mode_(mode) {}

  // Compares the hashes of the blocks whose CRCs are equal. A member that serves no hashes needs
  // all blocks if its version differs.
  Result<BlockDifference> FindDifference(const ChunkBlocks& own,
                                         const v1::ListBlocksResponse& theirs);
  // Returns how many bytes were sent. REQUIRES: the chunk has been held since both sides were
  // listed.
  Result<uint64_t> SendDifferences(const ChunkBlocks& own, const v1::ListBlocksResponse& theirs,
                                   const BlockDifference& difference);

  // Has a syncing member keep its copy aside if that may hold writes which `own` never had. This
  // comes before the first piece of a chunk.
  Status KeepIfOverruled(const ChunkInfo& own, const v1::ListBlocksResponse& theirs);
  // Returns a request with which the member records `row` together with the blocks of `piece`.
  v1::InstallBlocksRequest MakeRequest(const ChunkInfo& row, BlockRange piece) const;
  // Sends it with those blocks. REQUIRES: the chunk is held.
  Result<v1::InstallBlocksResponse> SendPiece(v1::InstallBlocksRequest request, BlockRange piece);

 private:
  bool WasKept(ChunkId id) const;

  OwnDisk& disk_;
  RemoteMember& member_;
  const Mode mode_;
  mutable absl::Mutex mu_;
  std::set<ChunkId> kept_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
