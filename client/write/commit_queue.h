// The writes of one file that have left the buffer and that the metaserver does not know yet.
#pragma once

#include <array>

#include "client/write/small_writes.h"
#include "client/write/stored_bytes.h"
#include "client/write/write_buffer.h"
#include "namespace/run_set.h"

namespace cairn::client {

// Writes that chunkservers have acknowledged, or whose bytes will travel with the commit.
struct UncommittedWrites {
  uint64_t end = 0;  // The file is at least this long.
  RunSet runs;
  PresentBlocks present;
  SmallWrites small;
  uint64_t charge = 0;  // `small` uses so much of the write budget.
  uint64_t first_write = kNoWrite;
  uint64_t last_write = 0;

  void Add(const UncommittedWrites& later);
  // Applies a cut that came after the writes. Small writes stay, because they reach the inode after
  // the cut.
  void CutAt(uint64_t length, uint32_t chunk_size);
};

// At most one commit is in flight. Thread-compatible.
class CommitQueue {
 public:
  void Add(const UncommittedWrites& writes) { stages_[kNew].Add(writes); }
  void CutAt(uint64_t length, uint32_t chunk_size);

  // Moves the waiting writes into a commit. Frames are acknowledged in any order, and the size must
  // not show a byte behind an older write that is still in `buffer` (rule L10). In that case the
  // rest of the size keeps waiting. REQUIRES: no commit is in flight, and all writes from before
  // the last commit have left `buffer`.
  void BeginCommit(const WriteBuffer& buffer);
  // Ends the commit and forgets its writes.
  void FinishCommit();
  // Ends the commit and keeps its writes for the next one, which would otherwise turn them into
  // zeros.
  void RetryCommit();
  bool committing() const { return committing_; }
  const UncommittedWrites& in_flight() const { return stages_[kInFlight]; }

  // Returns the number of the oldest write that is in no commit, or kNoWrite.
  uint64_t oldest_waiting() const;
  bool has_waiting() const { return oldest_waiting() != kNoWrite; }

  // These cover both the waiting writes and those in flight.
  bool empty() const { return !committing_ && !has_waiting(); }
  uint64_t oldest_write() const;
  uint64_t end() const;
  bool HasChunks() const;
  bool HasChunk(uint64_t index) const;
  bool HasSmallWrites() const;
  UncommittedWrites Merged() const;

 private:
  // From old to new. kDeferred holds what an earlier commit left out or failed to deliver.
  enum Stage { kInFlight, kDeferred, kNew, kStages };

  std::array<UncommittedWrites, kStages> stages_;
  bool committing_ = false;
};

}  // namespace cairn::client
