#include "common/disk_class.h"
#include "metaserver/machine/cluster/operations.h"
#include "namespace/pools.h"
#include "namespace/times.h"

namespace cairn {
namespace {

Status CheckRequest(const v1::SetLayoutCommand& set) {
  const bool sets_something = set.copies() != 0 || set.chunk_size() != 0 || set.has_disk_class();
  if (sets_something == set.inherit()) {
    return Status(ErrorCode::kInvalidArgument,
                  "either set the number of copies or the chunk size, or inherit both");
  }
  RETURN_IF_ERROR(CheckPoolClass(set.disk_class()));
  if (set.copies() > kMaxCopies) {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "the number of copies must be 1 to {}, not {}", kMaxCopies, set.copies());
  }
  if (set.chunk_size() == 0 || IsChunkSize(set.chunk_size())) return OkStatus();
  return Status::Error(ErrorCode::kInvalidArgument,
                       "invalid chunk size of {} bytes: must be a power of two from {} to {}",
                       set.chunk_size(), kMinChunkSize, kMaxChunkSize);
}

v1::Pool NewPool(PoolId id, uint32_t copies, const std::string& disk_class, const v1::Pool& like) {
  v1::Pool pool;
  pool.set_id(id.value);
  pool.set_copies(copies);
  pool.set_min_active(DefaultMinActive(copies));
  pool.set_chunk_size(like.chunk_size());
  pool.set_generation(1);
  SetClassOf(pool, disk_class);
  return pool;
}

// The first pool with these copies and class; pools are numbered without gaps. One that is made now
// gets its groups on first use.
Result<PoolId> PoolFor(uint32_t copies, const std::string& disk_class, MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(const auto first, LoadRow<v1::Pool>(txn, schema::PoolKey(kDefaultPool)));
  if (!first) return Fail(ErrorCode::kInternal, "pool {} does not exist", kDefaultPool);
  for (PoolId id = kDefaultPool;; id = PoolId(id.value + 1)) {
    ASSIGN_OR_RETURN(const auto pool, LoadRow<v1::Pool>(txn, schema::PoolKey(id)));
    if (pool && pool->copies() == copies && pool->disk_class() == disk_class) return id;
    if (pool) continue;
    txn.Put(schema::PoolKey(id), NewPool(id, copies, disk_class, *first));
    txn.mutable_state().set_map_version(txn.state().map_version() + 1);
    return id;
  }
}

Status ChangePolicy(const v1::SetLayoutCommand& set, v1::LayoutPolicy& policy,
                    MetadataTransaction& txn) {
  if (policy.pool() == 0) policy.set_pool(kDefaultPool.value);
  if (set.chunk_size() != 0) policy.set_chunk_size(set.chunk_size());
  if (set.copies() == 0 && !set.has_disk_class()) return OkStatus();
  ASSIGN_OR_RETURN(const auto now, LoadRow<v1::Pool>(txn, schema::PoolKey(PoolOf(policy))));
  if (!now) return Status::Error(ErrorCode::kInternal, "pool {} does not exist", policy.pool());
  const uint32_t copies = set.copies() != 0 ? set.copies() : now->copies();
  const std::string& disk_class = set.has_disk_class() ? set.disk_class() : now->disk_class();
  if (copies == now->copies() && disk_class == now->disk_class()) return OkStatus();
  ASSIGN_OR_RETURN(const PoolId pool, PoolFor(copies, disk_class, txn));
  policy.set_pool(pool.value);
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
