// Remembers the blocks whose newest bytes may not be on disk in their chunk's file: those that have
// a journal row, and those that the next sync could give one. chunk_journal.h writes the rows.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/btree_map.h"
#include "absl/synchronization/mutex.h"
#include "common/ids.h"

namespace cairn {

// Changes are numbered by UnsealedChunks. Thread-safe, but a chunk's entries are changed only under
// its exclusive lock.
class JournaledBlocks {
 public:
  // A chunk with more pending blocks is synced through its file, which writes them only once.
  static constexpr size_t kMaxPendingPerChunk = 64;

  // Returns whether the blocks fit beside those that are pending.
  bool CanAddPending(ChunkId id, size_t blocks) const;
  // The blocks were written by `change`. Those without a row become pending.
  void NoteWrite(ChunkId id, std::span<const uint32_t> blocks, uint64_t change);
  // After any other change only a sync of the file will do, so no block is pending any more.
  void NoteOtherChange(ChunkId id, std::span<const uint32_t> blocks, uint64_t change);
  // The pending blocks have got their rows.
  void NoteRowsWritten(ChunkId id);
  // The change that is under way is about to give these blocks rows.
  void ExpectRows(ChunkId id, std::span<const uint32_t> blocks);
  void NoteRowsRemoved(ChunkId id, std::span<const uint32_t> blocks);
  // Forgets the blocks that were last changed by `change` or earlier. Returns those with a row.
  std::vector<uint32_t> TakeUpTo(ChunkId id, uint64_t change);

  bool Knows(ChunkId id) const;
  std::vector<uint32_t> Pending(ChunkId id) const;
  // Returns those of `blocks` that have a row, each once.
  std::vector<uint32_t> WithRows(ChunkId id, std::span<const uint32_t> blocks) const;
  std::vector<ChunkId> ChunksWithRows() const;
  size_t row_count() const;

 private:
  using LastChanges = absl::btree_map<uint32_t, uint64_t>;  // The key is a block.
  struct Entry {
    LastChanges pending;
    LastChanges rows;
  };

  mutable absl::Mutex mu_;
  std::map<ChunkId, Entry> chunks_ ABSL_GUARDED_BY(mu_);
  size_t row_count_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace cairn
