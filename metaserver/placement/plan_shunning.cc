#include "metaserver/placement/plan_shunning.h"

#include <algorithm>

namespace cairn {
namespace {

const ServerView& ViewOfMember(const ClusterShape& shape, const v1::Member& member) {
  static const ServerView kUnknown;
  const auto found = shape.targets.find(ServerId(member.server()));
  return found == shape.targets.end() ? kUnknown : found->second.view;
}

bool HoldsUpGroup(const ClusterShape& shape, const v1::PlacementGroup& group,
                  const v1::Member& hung) {
  if (hung.state() != v1::MEMBER_ACTIVE) return hung.state() == v1::MEMBER_LEAVING;
  const auto answers = [&](const v1::Member& member) {
    return ViewOfMember(shape, member).answers();
  };
  const auto others = std::ranges::count_if(group.members(), [&](const v1::Member& member) {
    return answers(member) && MayServe(member, ViewOfMember(shape, member));
  });
  if (others >= MinActiveOf(shape, group)) return true;
  // A group that cannot write lets a hung disk catch up. One that succeeds must not leave again.
  if (ViewOfMember(shape, hung).shunned_for_hang) return false;
  return others > 0 || std::ranges::any_of(group.activated(), answers);
}

}  // namespace

std::set<ServerId> PlanShunning(const ClusterShape& shape) {
  std::set<ServerId> shunned;
  const auto hangs = [](const auto& target) { return target.second.view.hung; };
  if (std::ranges::none_of(shape.targets, hangs)) return shunned;
  for (const auto& [id, group] : *shape.groups) {
    if (group.lost()) continue;
    for (const v1::Member& member : group.members()) {
      const ServerView& view = ViewOfMember(shape, member);
      if (!view.hung || view.presence != ServerView::Presence::kAlive) continue;
      if (HoldsUpGroup(shape, group, member)) shunned.insert(ServerId(member.server()));
    }
  }
  return shunned;
}

}  // namespace cairn
