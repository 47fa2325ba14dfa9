#include "metaserver/placement/pool_progress.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "metaserver/placement/explain_wait.h"

namespace cairn {
namespace {

// The disks of one class. One that is quiet for a moment counts, so that it raises no alarm.
struct ClassDisks {
  uint32_t in_service = 0;
  std::vector<const PlacementTarget*> open;
};

ClassDisks FindDisksOf(const ClusterShape& shape, const v1::Pool& pool, const MovePolicy& policy) {
  ClassDisks disks;
  for (const auto& [id, target] : shape.targets) {
    const bool is_only_full = target.full && target.view.answers() && !target.draining;
    if (!IsOfClass(target, pool.disk_class())) continue;
    if (!is_only_full && !KeepsItsCopies(target, policy)) continue;
    ++disks.in_service;
    if (IsOpenForGroups(target, policy)) disks.open.push_back(&target);
  }
  return disks;
}

bool HasDestination(const ClassDisks& disks, const GroupCopies& copies) {
  return std::ranges::any_of(disks.open, [&](const PlacementTarget* disk) {
    const v1::Member* member = FindMember(*copies.group, disk->id);
    if (member != nullptr) return member->state() == v1::MEMBER_SYNCING;
    const auto available = static_cast<double>(disk->available_bytes);
    const double room = available + static_cast<double>(disk->stored_bytes.value_or(0));
    return disk->total_bytes == 0 ||
           static_cast<double>(copies.bytes) <= available - kLeastRoomLeft * room;
  });
}

void AddGroupTo(v1::PoolProgress& progress, const ClusterShape& shape,
                const v1::PlacementGroup& group, const ClassDisks& disks) {
  const GroupCopies copies = CountCopies(shape, group);
  const std::string_view disk_class = ClassOf(shape, group);
  uint32_t placed = 0;
  uint32_t misplaced = 0;
  uint64_t copied_bytes = 0;
  for (const v1::Member& member : group.members()) {
    const PlacementTarget* disk = shape.targets.Find(ServerId(member.server()));
    if (disk == nullptr) continue;
    if (!IsOfClass(*disk, disk_class)) {
      ++misplaced;
    } else if (member.state() != v1::MEMBER_SYNCING && !member.rebuilds()) {
      ++placed;
    } else if (const auto copy = shape.copies.find({PgId(group.id()), disk->id});
               copy != shape.copies.end()) {
      copied_bytes += copy->second.done_bytes;
    }
  }
  progress.set_bytes(progress.bytes() + copies.bytes);
  if (placed == copies.wanted && misplaced == 0) return;
  progress.set_groups_left(progress.groups_left() + 1);
  if (placed >= copies.wanted) return;
  const uint64_t missing_bytes = (copies.wanted - placed) * copies.bytes;
  progress.set_bytes_left(progress.bytes_left() + missing_bytes -
                          std::min(missing_bytes, copied_bytes));
  if (!HasDestination(disks, copies)) progress.set_stuck_groups(progress.stuck_groups() + 1);
}

std::string ExplainStuckPool(const v1::Pool& pool, const ClassDisks& disks) {
  const std::string kind = pool.has_disk_class() ? pool.disk_class() + " disks" : "disks";
  if (disks.in_service >= pool.copies())
    return fmt::format("the other {} are too full or in maintenance", kind);
  return fmt::format("{0} copies need {0} {1}, {2} are in service", pool.copies(), kind,
                     disks.in_service);
}

}  // namespace

std::vector<v1::PoolProgress> MeasurePools(const ClusterShape& shape, const MovePolicy& policy) {
  std::map<PoolId, std::pair<v1::PoolProgress, ClassDisks>> pools;
  for (const auto& [id, pool] : *shape.pools) {
    if (!pool.is_removed()) pools[id].second = FindDisksOf(shape, pool, policy);
  }
  for (const auto& [id, group] : *shape.groups) {
    const auto pool = pools.find(PoolId(group.pool()));
    if (pool == pools.end() || group.lost()) continue;
    AddGroupTo(pool->second.first, shape, group, pool->second.second);
  }
  std::vector<v1::PoolProgress> all;
  for (auto& [id, entry] : pools) {
    v1::PoolProgress& progress = all.emplace_back(std::move(entry.first));
    progress.set_pool(id.value);
    if (progress.stuck_groups() > 0)
      progress.set_stuck_reason(ExplainStuckPool(shape.pools->at(id), entry.second));
  }
  return all;
}

bool HasAllCopies(const ClusterShape& shape, const v1::Pool& pool) {
  return std::ranges::all_of(*shape.groups, [&](const auto& entry) {
    if (entry.second.pool() != pool.id()) return true;
    const GroupCopies copies = CountCopies(shape, entry.second);
    return copies.serving >= copies.wanted;
  });
}

}  // namespace cairn
