#include "metaserver/placement/plan_slow_members.h"

#include <algorithm>
#include <limits>
#include <set>

#include "common/disk_room.h"
#include "metaserver/placement/disk_ranking.h"

namespace cairn {
namespace {

// A passing by begins only if the spare disks stay this far below the limit of placement.
constexpr uint64_t kSpareMarginPercent = 5;

double RoomOfSpare(const PlacementTarget& target, const MovePolicy& policy) {
  if (target.total_bytes == 0) return std::numeric_limits<double>::infinity();
  const auto kept_free_percent =
      static_cast<double>(100 + kSpareMarginPercent - policy.full_percent);
  return static_cast<double>(target.available_bytes) -
         static_cast<double>(target.total_bytes) * kept_free_percent / 100;
}

}  // namespace

SlowMembers::SlowMembers(const ClusterShape& shape, const MovePolicy& policy)
    : shape_(shape), policy_(policy) {
  const auto is_slow = [](const auto& target) { return target.second.view.slow; };
  if (std::ranges::any_of(shape.targets, is_slow)) ListSpares();
}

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

bool SlowMembers::IsUsable(const PlacementTarget& target, Purpose purpose) {
  const ServerView::Presence presence = target.view.presence;
  const bool is_there = presence == ServerView::Presence::kAlive ||
                        (presence == ServerView::Presence::kQuiet && purpose == Purpose::kToGoOn);
  return is_there && !target.view.ailing() && !target.draining;
}

void SlowMembers::ListSpares() {
  Spares& to_begin = spares_[Purpose::kToBegin];
  Spares& to_go_on = spares_[Purpose::kToGoOn];
  for (const auto& [id, target] : shape_.targets) {
    if (!IsUsable(target, Purpose::kToGoOn) || !IsOpenForGroups(target, policy_)) continue;
    const ServerId chunkserver = target.chunkserver == ServerId() ? id : target.chunkserver;
    to_go_on[chunkserver].push_back(&target);
    if (!IsUsable(target, Purpose::kToBegin) || RoomOfSpare(target, policy_) <= 0) continue;
    to_begin[chunkserver].push_back(&target);
    spare_bytes_[""] += RoomOfSpare(target, policy_);
    if (!target.disk_class.empty()) spare_bytes_[target.disk_class] += RoomOfSpare(target, policy_);
  }
  for (const auto& [id, group] : *shape_.groups) {
    const auto size = shape_.sizes.find(id);
    if (size == shape_.sizes.end()) continue;
    for (const v1::Member& member : group.members()) {
      if (!IsSlow(member)) continue;
      const std::string_view disk_class = ClassOf(shape_, group);
      spare_bytes_[""] -= static_cast<double>(size->second.bytes);
      if (!disk_class.empty()) spare_bytes_[disk_class] -= static_cast<double>(size->second.bytes);
    }
  }
}

std::optional<int> SlowMembers::Spread(const v1::PlacementGroup& group, Disks chosen, size_t copies,
                                       Purpose purpose) const {
  const auto nearness_to = [&](size_t count, const PlacementTarget& disk) {
    int sum = 0;
    for (size_t i = 0; i < count; ++i) sum += NearnessOf(*chosen[i], disk);
    return sum;
  };
  const std::string_view disk_class = ClassOf(shape_, group);
  while (chosen.size() < copies) {
    const PlacementTarget* farthest = nullptr;
    int least = std::numeric_limits<int>::max();
    const auto consider = [&](const PlacementTarget* disk) {
      if (std::ranges::count(chosen, disk) > 0) return false;
      const int nearness = nearness_to(chosen.size(), *disk);
      if (nearness < least) farthest = disk;
      least = std::min(least, nearness);
      return true;
    };
    for (const v1::Member& member : group.members()) {
      const PlacementTarget* target = FindTarget(member);
      if (target != nullptr && IsUsable(*target, purpose)) consider(target);
    }
    // One disk stands for all of its chunkserver.
    for (const auto& [chunkserver, disks] : spares_.at(purpose)) {
      if (least == 0) break;
      for (const PlacementTarget* disk : disks) {
        if (IsOfClass(*disk, disk_class) && consider(disk)) break;
      }
    }
    if (farthest == nullptr) return std::nullopt;
    chosen.push_back(farthest);
  }
  int sum = 0;
  for (size_t i = 0; i < copies; ++i) sum += nearness_to(i, *chosen[i]);
  return sum;
}

bool SlowMembers::CanBeReplaced(const v1::PlacementGroup& group, Purpose purpose) const {
  const auto pool = shape_.pools->find(PoolId(group.pool()));
  if (pool == shape_.pools->end()) return false;
  const size_t copies = pool->second.copies();
  const std::optional<int> without = Spread(group, {}, copies, purpose);
  if (!without || *without == 0) return without.has_value();
  return std::ranges::none_of(group.members(), [&](const v1::Member& member) {
    return IsSlow(member) &&
           Spread(group, {FindTarget(member)}, copies, purpose).value_or(*without) < *without;
  });
}

bool SlowMembers::AreNeeded(const v1::PlacementGroup& group) const {
  const auto is_slow = [this](const v1::Member& member) { return IsSlow(member); };
  if (std::ranges::none_of(group.members(), is_slow)) return false;
  if (group.holds_parts()) return true;  // No write waits for them, and reads decode around them.
  const auto [known, is_new] = needed_.try_emplace(PgId(group.id()));
  if (is_new) known->second = !CanBeReplaced(group, Purpose::kToGoOn);
  return known->second;
}

bool SlowMembers::MayPassBy(const v1::PlacementGroup& group) const {
  uint32_t prompt_copies = 0;
  std::set<std::string> prompt_hosts;
  std::set<std::string> hosts;
  for (const v1::Member& member : group.members()) {
    if (IsSlow(member) || IsPromptCopy(member)) hosts.insert(FindTarget(member)->host);
    if (!IsPromptCopy(member)) continue;
    ++prompt_copies;
    prompt_hosts.insert(FindTarget(member)->host);
  }
  const bool gathers_on_one_host =
      prompt_copies > 1 && prompt_hosts.size() == 1 && hosts.size() > 1;
  const auto spare = spare_bytes_.find(ClassOf(shape_, group));
  const bool spares_have_room = spare != spare_bytes_.end() && spare->second >= 0;
  return prompt_copies >= MinActiveOf(shape_, group) && !gathers_on_one_host && spares_have_room &&
         !AreNeeded(group) && CanBeReplaced(group, Purpose::kToBegin);
}

bool SlowMembers::HandOver(v1::PlacementGroup& group) const {
  const v1::Member* primary = PrimaryOf(group);
  if (primary == nullptr || !IsSlow(*primary) || FindTarget(*primary)->full) return false;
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
  v1::PlacementGroup next = group;
  bool changed = false;
  for (v1::Member& member : *next.mutable_members()) {
    const PlacementTarget* target = FindTarget(member);
    // A new leader learns from a disk's first heartbeat whether it is slow.
    if (target == nullptr || target->view.presence != ServerView::Presence::kAlive) continue;
    const bool passed_by =
        target->view.slow && (member.passed_by() ? !AreNeeded(group) : MayPassBy(group));
    if (passed_by == member.passed_by()) continue;
    if (member.state() == v1::MEMBER_ACTIVE) MakeInactive(member, v1::MEMBER_LEAVING);
    member.set_passed_by(passed_by);
    changed = true;
  }
  changed = HandOver(next) || changed;
  return changed ? std::optional(std::move(next)) : std::nullopt;
}

std::set<ServerId> FindDisksWithRoomElsewhere(const ClusterShape& shape, const MovePolicy& policy) {
  std::set<ServerId> disks;
  for (const auto& [id, target] : shape.targets) {
    if (IsNearFull(target.total_bytes, target.available_bytes)) disks.insert(id);
  }
  if (disks.empty()) return disks;
  ClusterShape supposed = shape;
  for (const ServerId id : disks) supposed.targets.at(id).view.slow = true;
  const SlowMembers slow_members(supposed, policy);
  for (const auto& [id, group] : *shape.groups) {
    const auto is_listed = [&](const v1::Member& member) {
      return member.state() == v1::MEMBER_ACTIVE && disks.contains(ServerId(member.server()));
    };
    if (group.lost() || group.holds_parts()) continue;
    if (std::ranges::none_of(group.members(), is_listed)) continue;
    if (slow_members.MayPassBy(group)) continue;
    for (const v1::Member& member : group.members()) {
      if (is_listed(member)) disks.erase(ServerId(member.server()));
    }
  }
  return disks;
}

}  // namespace cairn
