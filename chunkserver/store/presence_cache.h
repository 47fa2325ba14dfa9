// Remembers which blocks the chunks of layered files have, and which of them are absent. A read of
// such a file asks about every layer, and most of those need neither a descriptor nor their CRCs.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "chunkserver/store/chunk_store.h"

namespace cairn {

// Thread-safe. Its locks are leaves.
class PresenceCache {
 public:
  // An entry takes about 150 bytes, and 32 more for each MiB of its chunk.
  static constexpr size_t kUsualCapacity = size_t{1} << 16;

  explicit PresenceCache(size_t capacity = kUsualCapacity) : shard_capacity_(capacity / kShards) {}

  // Returns null if nothing is kept.
  ChunkPresencePtr Find(ChunkId id);
  // Returns what is kept afterwards. REQUIRES: the chunk's lock is held, shared at least.
  ChunkPresencePtr Add(ChunkId id, const ChunkPresencePtr& presence);
  // It takes no lock on a disk without layers. REQUIRES: the chunk's lock is held exclusively.
  void Forget(ChunkId id);

 private:
  using Entries = absl::flat_hash_map<ChunkId, ChunkPresencePtr>;
  // An entry is dropped if nobody has asked for it while half of the shard was filled anew.
  struct Shard {
    absl::Mutex mu;
    Entries recent ABSL_GUARDED_BY(mu);
    Entries older ABSL_GUARDED_BY(mu);
  };
  static constexpr size_t kShards = 16;

  Shard& ShardOf(ChunkId id);
  ChunkPresencePtr Keep(Shard& shard, ChunkId id, const ChunkPresencePtr& presence) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(shard.mu);

  const size_t shard_capacity_;
  std::atomic<bool> is_used_{false};
  std::array<Shard, kShards> shards_;
};

}  // namespace cairn
