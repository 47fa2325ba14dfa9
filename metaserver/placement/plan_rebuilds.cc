#include "metaserver/placement/plan_rebuilds.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "metaserver/placement/coded_sets.h"

namespace cairn {
namespace {

// Each rebuild reads from k other disks at once.
constexpr uint32_t kRebuildsPerDisk = 4;

bool WasActivated(const v1::PlacementGroup& group, const v1::Member& member) {
  return std::ranges::contains(group.activated(), member.server(), &v1::Member::server);
}

// Disks that were found damaged rebuild in place. If they are too many for that, they have to serve
// what they have left.
bool EndHopelessRebuild(MovePlan& plan, const v1::PlacementGroup& group) {
  const auto is_in_place = [](const v1::PlacementGroup* each) {
    const v1::Member* rebuilder = FindRebuilder(*each);
    return rebuilder != nullptr && WasActivated(*each, *rebuilder);
  };
  if (!is_in_place(&group)) return false;
  const ClusterShape& shape = plan.shape();
  const auto others =
      std::ranges::count_if(SiblingsOf(*shape.pools, *shape.groups, group), is_in_place);
  if (std::cmp_less(others, shape.pools->at(PoolId(group.pool())).code().parity_parts())) {
    return false;
  }
  v1::PlacementGroup next = group;
  for (v1::Member& member : *next.mutable_members()) member.clear_rebuilds();
  plan.Change(group, std::move(next));
  return true;
}

bool HasMemberToWaitFor(const MovePlan& plan, const v1::PlacementGroup& group, int spare_parts) {
  return std::ranges::any_of(group.members(), [&](const v1::Member& member) {
    return member.state() == v1::MEMBER_ACTIVE &&
           IsAwaitedForParts(plan.TargetOf(member.server()), spare_parts, plan.policy());
  });
}

// Only the members of the last activated epoch have parts that are worth keeping.
v1::PlacementGroup WithRebuilder(const v1::PlacementGroup& group, const PlacementTarget& disk) {
  v1::PlacementGroup next = group;
  next.clear_members();
  v1::Member& rebuilder = *next.add_members();
  rebuilder.set_server(disk.id.value);
  MakeActive(rebuilder, disk.view);
  rebuilder.set_rebuilds(true);
  for (const v1::Member& former : group.activated()) {
    if (FindMember(group, ServerId(former.server())) == nullptr) continue;
    MakeInactive(*next.add_members() = former, v1::MEMBER_SYNCING);
  }
  return next;
}

// A member cannot become the rebuilder, and the target of a move may be the only suitable disk.
void CancelMove(MovePlan& plan, const v1::PlacementGroup& group) {
  v1::PlacementGroup next = group;
  next.clear_members();
  for (const v1::Member& member : group.members()) {
    const bool is_target = member.state() == v1::MEMBER_SYNCING && !WasActivated(group, member);
    if (!is_target) *next.add_members() = member;
  }
  if (next.members_size() < group.members_size()) plan.Change(group, std::move(next));
}

void Rebuild(MovePlan& plan, const v1::PlacementGroup& group,
             std::map<ServerId, uint32_t>& stalled) {
  const auto suits = [&](const PlacementTarget& disk) { return disk.view.reliable(); };
  const PlacementTarget* disk = plan.ChooseRepairTarget(group, suits).disk;
  if (disk == nullptr) return CancelMove(plan, group);
  if (plan.TrafficOf(disk->id).copies_in >= kRebuildsPerDisk + stalled[disk->id]) {
    return plan.QueueRepair(group, disk->id);
  }
  plan.AddRebuilder(group, WithRebuilder(group, *disk));
}

}  // namespace

bool IsAwaitedForParts(const PlacementTarget& disk, int spare_parts, const MovePolicy& policy) {
  const ServerView& view = disk.view;
  if (view.presence != ServerView::Presence::kGone && !view.hung) return true;
  if (disk.skip_grace || disk.draining) return false;
  return disk.in_maintenance ||
         (spare_parts > 0 && std::max(disk.silence, view.ailing_for) < policy.grace);
}

void PlanRebuilds(MovePlan& plan) {
  const ClusterShape& shape = plan.shape();
  const ServerViews views = [all = ViewsOf(shape)](ServerId server) {
    ServerView view = all(server);
    if (view.hung) view.presence = ServerView::Presence::kGone;
    return view;
  };
  std::vector<std::pair<int, const v1::PlacementGroup*>> open;
  std::map<ServerId, uint32_t> stalled;  // Rebuilds that lack parts must not hold up the others.
  for (const auto& [id, group] : *shape.groups) {
    if (!group.holds_parts() || group.lost() || FindPartHolder(group, views) != nullptr) continue;
    if (EndHopelessRebuild(plan, group)) continue;
    const int spare = CountSpareParts(*shape.pools, *shape.groups, group, views);
    const v1::Member* rebuilder = FindRebuilder(group);
    if (spare < 0 && rebuilder != nullptr) ++stalled[ServerId(rebuilder->server())];
    if (spare >= 0 && !HasMemberToWaitFor(plan, group, spare)) open.emplace_back(spare, &group);
  }
  std::ranges::stable_sort(open, {}, [](const auto& entry) { return entry.first; });
  for (const auto& [spare, group] : open) {
    if (!plan.HasChangedSet(*group)) Rebuild(plan, *group, stalled);
  }
}

}  // namespace cairn
