// What every pool must satisfy, whoever makes it.
#pragma once

#include <cstdint>
#include <string>

#include "cairn/v1/common.pb.h"
#include "cairn/v1/records.pb.h"
#include "common/ids.h"

namespace cairn {

// The pool the cluster was founded with: of files whose directory says nothing else.
inline constexpr PoolId kDefaultPool{1};
inline constexpr uint32_t kMaxCopies = 9;

// Fewer active copies than this take no writes: 2 of 3, 1 of 2 and 1 of 1, so that writes go on
// with one copy away where there are several.
constexpr uint32_t DefaultMinActive(uint32_t copies) {
  return (copies + 1) / 2;
}

// A power of two from 1 to 64 MiB.
constexpr bool IsChunkSize(uint32_t bytes) {
  return bytes >= kMinChunkSize && bytes <= kMaxChunkSize && (bytes & (bytes - 1)) == 0;
}

// What a new file gets in a directory of this policy; of the default one where it has none.
inline PoolId PoolOf(const v1::LayoutPolicy& policy) {
  return policy.pool() != 0 ? PoolId(policy.pool()) : kDefaultPool;
}
inline uint32_t ChunkSizeOf(const v1::LayoutPolicy& policy, const v1::Pool& pool) {
  return policy.chunk_size() != 0 ? policy.chunk_size() : pool.chunk_size();
}

// Unless a layout says otherwise, a file is idle when it has not changed for so long.
inline constexpr uint32_t kDefaultIdleSeconds = 24 * 3600;

inline v1::FilePlacement MakePlacement(const v1::LayoutPolicy& policy, uint32_t generation) {
  v1::FilePlacement placement;
  placement.mutable_writes()->set_pool(PoolOf(policy).value);
  placement.mutable_writes()->set_generation(generation);
  placement.set_later_pool(policy.later_pool());
  placement.set_after_seconds(policy.after_seconds());
  return placement;
}

// A pool for any disk is stored and shown as in releases without classes.
inline void SetClassOf(v1::Pool& pool, const std::string& disk_class) {
  disk_class.empty() ? pool.clear_disk_class() : pool.set_disk_class(disk_class);
}

// Files made from now on live in groups that are yet to be made; those made before stay where they
// are. Nothing happens while no group of the current generation exists.
inline void EndGeneration(v1::Pool& pool) {
  if (pool.group_count() == 0) return;
  v1::PoolGeneration& earlier = *pool.add_earlier();
  earlier.set_generation(pool.generation());
  earlier.set_first_group(pool.first_group());
  earlier.set_group_count(pool.group_count());
  pool.set_generation(pool.generation() + 1);
  pool.clear_first_group();
  pool.clear_group_count();
}

}  // namespace cairn
