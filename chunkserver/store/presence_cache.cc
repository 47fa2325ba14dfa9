#include "chunkserver/store/presence_cache.h"

#include <utility>

#include "common/hash.h"

namespace cairn {

PresenceCache::Shard& PresenceCache::ShardOf(ChunkId id) {
  return shards_[MixBits(MixBits(id.inode.value) + id.index) % kShards];
}

ChunkPresencePtr PresenceCache::Keep(Shard& shard, ChunkId id,
                                     const ChunkPresencePtr& presence) const {
  if (2 * shard.recent.size() >= shard_capacity_) shard.older = std::exchange(shard.recent, {});
  return shard.recent.try_emplace(id, presence).first->second;
}

ChunkPresencePtr PresenceCache::Find(ChunkId id) {
  Shard& shard = ShardOf(id);
  absl::MutexLock lock(&shard.mu);
  if (const auto found = shard.recent.find(id); found != shard.recent.end()) return found->second;
  auto older = shard.older.extract(id);
  return older.empty() ? nullptr : Keep(shard, id, older.mapped());
}

ChunkPresencePtr PresenceCache::Add(ChunkId id, const ChunkPresencePtr& presence) {
  is_used_ = true;
  Shard& shard = ShardOf(id);
  absl::MutexLock lock(&shard.mu);
  return Keep(shard, id, presence);
}

void PresenceCache::Forget(ChunkId id) {
  if (!is_used_) return;
  Shard& shard = ShardOf(id);
  absl::MutexLock lock(&shard.mu);
  shard.recent.erase(id);
  shard.older.erase(id);
}

}  // namespace cairn
