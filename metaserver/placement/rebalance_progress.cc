#include "metaserver/placement/rebalance_progress.h"

#include <algorithm>
#include <cmath>
#include <map>

#include "metaserver/placement/explain_wait.h"
#include "metaserver/placement/plan_balance.h"
#include "metaserver/placement/target_loads.h"

namespace cairn {
namespace {

// What moves for balance bring to one disk.
struct Incoming {
  uint32_t groups = 0;
  uint64_t bytes = 0;
  uint64_t done_bytes = 0;
};

// Returns whether the group moves for balance. A repair or a drain is told of elsewhere.
bool AddIncoming(const ClusterShape& shape, const v1::PlacementGroup& group,
                 std::map<ServerId, Incoming>& incoming) {
  const auto pool = shape.pools->find(PoolId(group.pool()));
  if (pool == shape.pools->end() ||
      group.members_size() <= static_cast<int>(pool->second.copies())) {
    return false;
  }
  const GroupCopies copies = CountCopies(shape, group);
  const auto is_there = [&](const v1::Member& member) {
    const PlacementTarget* target = shape.targets.Find(ServerId(member.server()));
    return target != nullptr && !target->draining && !member.passed_by() &&
           target->view.presence != ServerView::Presence::kGone;
  };
  if (copies.wanted == 0 || !std::ranges::all_of(group.members(), is_there)) return false;
  // The member that was added last has come for the move, also if it is active by now.
  const v1::Member& comer = *group.members().rbegin();
  Incoming& sum = incoming[ServerId(comer.server())];
  if (comer.state() != v1::MEMBER_SYNCING) return copies.bytes > 0;
  ++sum.groups;
  sum.bytes += copies.bytes;
  const auto copy = shape.copies.find({PgId(group.id()), ServerId(comer.server())});
  if (copy != shape.copies.end()) sum.done_bytes += std::min(copy->second.done_bytes, copies.bytes);
  return copies.bytes > 0;
}

v1::Rebalance::Disk DescribeDisk(const TargetLoads& loads, ServerId id, const Incoming& incoming,
                                 double groups_per_weight, bool moves_bytes) {
  const TargetLoads::Disk& load = loads.DiskOf(id);
  v1::Rebalance::Disk disk;
  disk.set_disk(id.value);
  uint64_t held = 0;
  for (const v1::PlacementGroup* group : load.groups) {
    if (FindMember(*group, id)->state() != v1::MEMBER_ACTIVE) continue;
    disk.set_groups(disk.groups() + 1);
    held += loads.BytesOf(*group);
  }
  const auto share = static_cast<uint32_t>(std::lround(groups_per_weight * load.weight));
  disk.set_wanted_groups(std::max(share, disk.groups() + incoming.groups));
  // A round ends a little short of the even bytes.
  const double goal = moves_bytes ? (1 - kBalanceGoal / 2) * load.even_bytes : 0;
  const uint64_t wanted = std::max(static_cast<uint64_t>(goal), held + incoming.bytes);
  disk.set_bytes(held + incoming.done_bytes);
  disk.set_bytes_left(wanted - disk.bytes());
  return disk;
}

}  // namespace

v1::Rebalance EstimateRebalance(const ClusterShape& shape, const MovePolicy& policy,
                                std::span<const v1::PlacementGroup> planned) {
  IdTable<PgId, v1::PlacementGroup> groups = *shape.groups;
  for (const v1::PlacementGroup& group : planned) groups.Put(PgId(group.id()), group);
  std::map<ServerId, Incoming> incoming;
  bool moves_bytes = false;
  double memberships = 0;
  for (const auto& [id, group] : std::as_const(groups)) {
    moves_bytes = AddIncoming(shape, group, incoming) || moves_bytes;
    const auto pool = shape.pools->find(PoolId(group.pool()));
    if (pool != shape.pools->end() && !group.lost()) memberships += pool->second.copies();
  }
  v1::Rebalance rebalance;
  if (incoming.empty()) return rebalance;
  const TargetLoads loads(shape, policy);
  double weights = 0;
  for (const auto& [id, target] : shape.targets) {
    weights += loads.DiskOf(id).stays ? loads.DiskOf(id).weight : 0;
  }
  for (const auto& [id, target] : shape.targets) {
    const TargetLoads::Disk& load = loads.DiskOf(id);
    const bool waits =
        moves_bytes && load.stays && load.even_bytes >= 1 && load.fill() < 1 - 2 * kBalanceGoal;
    if (!incoming.contains(id) && !waits) continue;
    *rebalance.add_disks() =
        DescribeDisk(loads, id, incoming[id], weights > 0 ? memberships / weights : 0, moves_bytes);
  }
  return rebalance;
}

}  // namespace cairn
