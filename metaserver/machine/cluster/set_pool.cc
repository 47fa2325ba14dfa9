#include <algorithm>

#include "common/disk_class.h"
#include "metaserver/machine/cluster/operations.h"
#include "namespace/pools.h"

namespace cairn {

namespace {

// The row stays, because the map has no way to announce that a group is gone.
Status RetireGroup(PgId id, MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(auto group, LoadRow<v1::PlacementGroup>(txn, schema::GroupKey(id)));
  if (!group) return Status::Error(ErrorCode::kNotFound, "placement group {}", id);
  group->clear_members();
  group->clear_activated();
  group->set_epoch(group->epoch() + 1);
  group->set_changed_at(txn.state().map_version() + 1);
  group->set_lost(true);
  group->set_is_retired(true);
  txn.Put(schema::GroupKey(id), *group);
  return OkStatus();
}

// Writes would stop if the minimum rose before the new copies are there.
void SetCopies(const v1::SetPoolCommand& set, v1::Pool& pool) {
  const uint32_t chosen = pool.has_next_min_active() ? pool.next_min_active() : pool.min_active();
  uint32_t minimum = set.min_active();
  if (minimum == 0) {
    const bool is_default = chosen == DefaultMinActive(pool.copies());
    minimum = is_default ? DefaultMinActive(set.copies()) : std::min(chosen, set.copies());
  }
  pool.set_copies(set.copies());
  pool.clear_next_min_active();
  minimum > pool.min_active() ? pool.set_next_min_active(minimum) : pool.set_min_active(minimum);
}

Status SetRedundancy(const v1::SetPoolCommand& set, v1::Pool& pool) {
  if (pool.has_code() && set.copies() != 0) {
    return Status::Error(ErrorCode::kInvalidArgument, "pool {} is erasure-coded", pool.id());
  }
  const uint32_t copies = set.copies() != 0 ? set.copies() : pool.copies();
  if (set.copies() > kMaxCopies) {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "the number of copies must be 1 to {}, not {}", kMaxCopies, copies);
  }
  if (set.min_active() > copies) {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "invalid minimum of {} active copies out of {}", set.min_active(), copies);
  }
  RETURN_IF_ERROR(CheckPoolClass(set.disk_class()));
  if (set.has_disk_class()) SetClassOf(pool, set.disk_class());
  if (set.copies() != 0) {
    SetCopies(set, pool);
  } else if (set.min_active() != 0) {
    pool.set_min_active(set.min_active());
    pool.clear_next_min_active();
  } else if (pool.has_next_min_active() && set.reached_copies() >= pool.copies()) {
    pool.set_min_active(pool.next_min_active());
    pool.clear_next_min_active();
  }
  return OkStatus();
}

}  // namespace

Result<v1::Outcome> SetPool(const v1::Command& command, MetadataTransaction& txn) {
  const v1::SetPoolCommand& set = command.set_pool();
  const std::string key = schema::PoolKey(PoolId(set.pool()));
  ASSIGN_OR_RETURN(auto pool, LoadRow<v1::Pool>(txn, key));
  if (!pool) return Fail(ErrorCode::kNotFound, "pool {}", set.pool());
  const std::string before = pool->SerializeAsString();
  RETURN_IF_ERROR(SetRedundancy(set, *pool));
  if (set.end_generation() == pool->generation()) EndGeneration(*pool);
  for (const uint32_t id : set.retired_groups()) RETURN_IF_ERROR(RetireGroup(PgId(id), txn));
  if (set.remove() && pool->group_count() == 0) pool->set_is_removed(true);
  if (pool->SerializeAsString() == before && set.retired_groups().empty()) return v1::Outcome();
  txn.Put(key, *pool);
  txn.mutable_state().set_map_version(txn.state().map_version() + 1);
  return v1::Outcome();
}

}  // namespace cairn
