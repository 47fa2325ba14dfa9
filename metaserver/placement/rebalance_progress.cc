#include "metaserver/placement/rebalance_progress.h"

#include <algorithm>
#include <map>
#include <vector>

#include "metaserver/placement/explain_wait.h"

namespace cairn {
namespace {

struct PoolSpread {
  uint32_t groups = 0;
  uint32_t copies = 0;
  uint64_t bytes = 0;
  std::map<ServerId, uint32_t> active;  // groups by disk
};

bool IsRebalancing(const ClusterShape& shape, const MovePolicy& policy) {
  const auto has_extra_member = [&](const v1::PlacementGroup& group) {
    const GroupCopies copies = CountCopies(shape, group);
    return copies.wanted > 0 && static_cast<uint32_t>(group.members_size()) > copies.wanted;
  };
  bool moves = false;
  for (const auto& [id, group] : *shape.groups) {
    const GroupCopies copies = CountCopies(shape, group);
    if (copies.staying < copies.wanted) return false;  // A repair or a drain comes first.
    moves = moves || has_extra_member(group);
  }
  if (moves) return true;
  const std::vector<v1::PlacementGroup> planned = PlanMoves(shape, policy);
  return std::any_of(planned.begin(), planned.end(), has_extra_member);
}

std::map<uint32_t, PoolSpread> SpreadOfPools(const ClusterShape& shape) {
  std::map<uint32_t, PoolSpread> pools;
  for (const auto& [id, group] : *shape.groups) {
    if (group.lost()) continue;
    const GroupCopies copies = CountCopies(shape, group);
    PoolSpread& pool = pools[group.pool()];
    ++pool.groups;
    pool.copies += copies.wanted;
    pool.bytes += copies.bytes;
    for (const v1::Member& member : group.members()) {
      if (member.state() == v1::MEMBER_ACTIVE) ++pool.active[ServerId(member.server())];
    }
  }
  return pools;
}

double CapacityInService(const PlacementTarget& target) {
  if (target.draining || target.view.presence == ServerView::Presence::kGone) return 0;
  return static_cast<double>(std::max<uint64_t>(target.total_bytes, 1));
}

}  // namespace

v1::Rebalance EstimateRebalance(const ClusterShape& shape, const MovePolicy& policy) {
  v1::Rebalance rebalance;
  if (!IsRebalancing(shape, policy)) return rebalance;
  std::map<uint32_t, PoolSpread> pools = SpreadOfPools(shape);
  double capacity = 0;
  for (const auto& [id, target] : shape.targets) capacity += CapacityInService(target);
  for (const auto& [id, target] : shape.targets) {
    if (!MayTakeGroups(target, policy)) continue;
    v1::Rebalance::Disk disk;
    disk.set_disk(id.value);
    for (auto& [number, pool] : pools) {
      const auto share = static_cast<uint32_t>(pool.copies * CapacityInService(target) / capacity);
      const uint32_t held = pool.active[id];
      const uint32_t wanted = std::clamp(share, held, pool.groups);
      disk.set_groups(disk.groups() + held);
      disk.set_wanted_groups(disk.wanted_groups() + wanted);
      disk.set_bytes_left(disk.bytes_left() + (wanted - held) * (pool.bytes / pool.groups));
    }
    if (disk.groups() < disk.wanted_groups()) *rebalance.add_disks() = disk;
  }
  return rebalance;
}

}  // namespace cairn
