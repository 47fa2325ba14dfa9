#include "common/disk_class.h"
#include "metaserver/machine/cluster/operations.h"
#include "metaserver/placement/layout_pools.h"
#include "namespace/pools.h"
#include "namespace/times.h"

namespace cairn {
namespace {

Status CheckRequest(const v1::SetLayoutCommand& set) {
  const bool sets_something =
      set.copies() != 0 || set.chunk_size() != 0 || set.has_disk_class() || set.has_later();
  if (sets_something == set.inherit()) {
    return Status(ErrorCode::kInvalidArgument,
                  "either set the number of copies or the chunk size, or inherit both");
  }
  RETURN_IF_ERROR(CheckPoolClass(set.disk_class()));
  RETURN_IF_ERROR(CheckPoolClass(set.later().disk_class()));
  if (set.copies() > kMaxCopies) {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "the number of copies must be 1 to {}, not {}", kMaxCopies, set.copies());
  }
  if (set.chunk_size() == 0 || IsChunkSize(set.chunk_size())) return OkStatus();
  return Status::Error(ErrorCode::kInvalidArgument,
                       "invalid chunk size of {} bytes: must be a power of two from {} to {}",
                       set.chunk_size(), kMinChunkSize, kMaxChunkSize);
}

// Returns the first pool of this kind; pools are numbered without gaps. One that is made now gets
// its groups on first use.
Result<PoolId> PoolFor(v1::Pool wanted, MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(const auto first, LoadRow<v1::Pool>(txn, schema::PoolKey(kDefaultPool)));
  if (!first) return Fail(ErrorCode::kInternal, "pool {} does not exist", kDefaultPool);
  for (PoolId id = kDefaultPool;; id = PoolId(id.value + 1)) {
    ASSIGN_OR_RETURN(const auto pool, LoadRow<v1::Pool>(txn, schema::PoolKey(id)));
    if (pool && !IsSameKindOfPool(*pool, wanted)) continue;
    if (pool && !pool->is_removed()) return id;
    if (pool) {
      wanted = *pool;
      wanted.clear_is_removed();
    } else {
      wanted.set_id(id.value);
      wanted.set_min_active(DefaultMinActive(wanted.copies()));
      wanted.set_chunk_size(first->chunk_size());
      wanted.set_generation(1);
    }
    txn.Put(schema::PoolKey(id), wanted);
    txn.mutable_state().set_map_version(txn.state().map_version() + 1);
    return id;
  }
}

Status ChangePolicy(const v1::SetLayoutCommand& set, v1::LayoutPolicy& policy,
                    MetadataTransaction& txn) {
  if (policy.pool() == 0) policy.set_pool(kDefaultPool.value);
  ASSIGN_OR_RETURN(const auto writes, LoadRow<v1::Pool>(txn, schema::PoolKey(PoolOf(policy))));
  if (!writes) return Status::Error(ErrorCode::kInternal, "pool {} does not exist", policy.pool());
  ASSIGN_OR_RETURN(const auto later,
                   LoadRow<v1::Pool>(txn, schema::PoolKey(PoolId(policy.later_pool()))));
  if (set.chunk_size() != 0) policy.set_chunk_size(set.chunk_size());
  ASSIGN_OR_RETURN(const LayoutPools wanted,
                   ChangeLayoutPools({*writes, later}, set, ChunkSizeOf(policy, *writes)));
  if (!IsSameKindOfPool(wanted.writes, *writes)) {
    ASSIGN_OR_RETURN(const PoolId pool, PoolFor(wanted.writes, txn));
    policy.set_pool(pool.value);
  }
  if (!wanted.later) {
    policy.clear_later_pool();
    policy.clear_after_seconds();
    return OkStatus();
  }
  if (!later) policy.set_after_seconds(kDefaultIdleSeconds);
  if (set.later().has_after_seconds()) policy.set_after_seconds(set.later().after_seconds());
  if (later && IsSameKindOfPool(*wanted.later, *later)) return OkStatus();
  ASSIGN_OR_RETURN(const PoolId pool, PoolFor(*wanted.later, txn));
  policy.set_later_pool(pool.value);
  return OkStatus();
}

}  // namespace

Result<v1::Outcome> SetLayout(const v1::Command& command, MetadataTransaction& txn) {
  const v1::SetLayoutCommand& set = command.set_layout();
  RETURN_IF_ERROR(CheckRequest(set));
  ASSIGN_OR_RETURN(v1::InodeRecord directory, LoadDirectory(txn, InodeId(set.inode())));
  if (set.inherit()) {
    directory.clear_layout_policy();
  } else {
    RETURN_IF_ERROR(ChangePolicy(set, *directory.mutable_layout_policy(), txn));
  }
  MarkChanged(directory, command.time());
  txn.StoreInode(directory);
  v1::Outcome outcome;
  outcome.set_inode(set.inode());
  return outcome;
}

}  // namespace cairn
