#include "metaserver/placement/plan_slow_members.h"

#include <algorithm>
#include <limits>

namespace cairn {

const PlacementTarget* SlowMembers::FindTarget(const v1::Member& member) const {
  const auto found = shape_.targets.find(ServerId(member.server()));
  return found == shape_.targets.end() ? nullptr : &found->second;
}

bool SlowMembers::IsSlow(const v1::Member& member) const {
  const PlacementTarget* target = FindTarget(member);
  return target != nullptr && target->view.slow;
}

bool SlowMembers::IsPromptCopy(const v1::Member& member) const {
  const PlacementTarget* target = FindTarget(member);
  return target != nullptr && target->view.reliable() && MayServe(member, target->view);
}

bool SlowMembers::CanBeReplaced(const v1::PlacementGroup& group, QuietDisks quiet) const {
  const auto pool = shape_.pools->find(PoolId(group.pool()));
  if (pool == shape_.pools->end()) return false;
  int nearest_allowed = std::numeric_limits<int>::max();
  for (const v1::Member& member : group.members()) {
    if (!IsSlow(member)) continue;
    nearest_allowed = std::min(nearest_allowed, loads_.Neighbours(group, *FindTarget(member)));
  }
  uint32_t copies = 0;
  for (const auto& [id, target] : shape_.targets) {
    const ServerView::Presence presence = target.view.presence;
    const bool is_there = presence == ServerView::Presence::kAlive ||
                          (presence == ServerView::Presence::kQuiet && quiet == QuietDisks::kCount);
    if (!is_there || target.view.ailing() || target.draining) continue;
    const bool counts =
        FindMember(group, id) != nullptr ||
        (IsOpenForGroups(target, policy_) && loads_.Neighbours(group, target) <= nearest_allowed);
    if (counts && ++copies >= pool->second.copies()) return true;
  }
  return false;
}

bool SlowMembers::AreNeeded(const v1::PlacementGroup& group) const {
  const auto is_slow = [this](const v1::Member& member) { return IsSlow(member); };
  return std::ranges::any_of(group.members(), is_slow) && !CanBeReplaced(group, QuietDisks::kCount);
}

bool SlowMembers::HandOver(v1::PlacementGroup& group) const {
  const v1::Member* primary = PrimaryOf(group);
  if (primary == nullptr || !IsSlow(*primary)) return false;
  auto& members = *group.mutable_members();
  const auto successor = std::find_if(members.begin(), members.end(),
                                      [this](const auto& member) { return IsPromptCopy(member); });
  if (successor == members.end()) return false;
  std::rotate(members.begin(), successor, successor + 1);
  return true;
}

std::optional<v1::PlacementGroup> SlowMembers::Plan(const v1::PlacementGroup& group) const {
  const auto is_concerned = [this](const auto& each) { return each.passed_by() || IsSlow(each); };
  if (std::ranges::none_of(group.members(), is_concerned)) return std::nullopt;
  const auto prompt_copies = std::ranges::count_if(
      group.members(), [this](const v1::Member& member) { return IsPromptCopy(member); });
  const bool may_pass_by =
      prompt_copies >= MinActiveOf(shape_, group) && CanBeReplaced(group, QuietDisks::kDoNotCount);
  const bool are_needed = AreNeeded(group);
  v1::PlacementGroup next = group;
  bool changed = false;
  for (v1::Member& member : *next.mutable_members()) {
    const PlacementTarget* target = FindTarget(member);
    // A new leader learns from a disk's first heartbeat whether it is slow.
    if (target == nullptr || target->view.presence != ServerView::Presence::kAlive) continue;
    const bool passed_by = target->view.slow && (member.passed_by() ? !are_needed : may_pass_by);
    if (passed_by == member.passed_by()) continue;
    if (member.state() == v1::MEMBER_ACTIVE) MakeInactive(member, v1::MEMBER_LEAVING);
    member.set_passed_by(passed_by);
    changed = true;
  }
  changed = HandOver(next) || changed;
  return changed ? std::optional(std::move(next)) : std::nullopt;
}

std::map<ServerId, int> CountSlowLeavers(const ClusterShape& shape) {
  std::map<ServerId, int> leavers;
  for (const auto& [id, group] : *shape.groups) {
    if (IsActivated(group) || group.lost()) continue;
    for (const v1::Member& member : group.members()) {
      const auto target = shape.targets.find(ServerId(member.server()));
      if (member.state() != v1::MEMBER_LEAVING || target == shape.targets.end()) continue;
      const ServerView& view = target->second.view;
      if (view.slow && view.presence == ServerView::Presence::kAlive) ++leavers[target->first];
    }
  }
  return leavers;
}

}  // namespace cairn
