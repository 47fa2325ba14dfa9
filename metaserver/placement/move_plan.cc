#include "metaserver/placement/move_plan.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "common/hash.h"

namespace cairn {
namespace {

// Loads change while a copy is made, and that must not throw the copy away.
constexpr double kWelcomeLoadFactor = 1.15;
// Loads say nothing while the size of more than one group in so many is not known.
constexpr size_t kGroupsPerUnknownSize = 100;
// Disks are ranked on this scale by the bytes that are on their way to them. No group has it.
constexpr TargetLoads::Scale kIncomingScale = 1;
constexpr double kMoreBytesThanAnyRepair = 1e16;
// A disk whose fill is so many times the median takes a repair only if no other suits it as well.
constexpr double kCrowdedFillFactor = 1.25;
// A copy of any size takes as long as so many bytes, and so does one that seems to be at its end.
constexpr uint64_t kBytesOfAnyCopy = 1u << 20;

// Nobody can tell the size of a group whose primary is gone.
bool AreSizesKnown(const ClusterShape& shape) {
  size_t unknown = 0;
  for (const auto& [id, group] : *shape.groups) {
    if (shape.sizes.contains(id) || group.lost()) continue;
    const v1::Member* primary = PrimaryOf(group);
    const PlacementTarget* target =
        primary == nullptr ? nullptr : shape.targets.Find(ServerId(primary->server()));
    if (target != nullptr && MayServe(*primary, target->view)) ++unknown;
  }
  return unknown * kGroupsPerUnknownSize <= shape.groups->size();
}

double MedianFill(const ClusterShape& shape, const TargetLoads& loads) {
  std::vector<double> fills;
  for (const auto& [id, target] : shape.targets) {
    if (loads.DiskOf(id).stays) fills.push_back(loads.DiskOf(id).fill());
  }
  if (fills.empty()) return 0;
  const auto middle = fills.begin() + (std::ssize(fills) / 2);
  std::ranges::nth_element(fills, middle);
  return *middle;
}

// A heartbeat that is late, or that a new leader has yet to hear, is no reason to drop a member.
bool IsSound(const PlacementTarget& target) {
  return target.view.presence != ServerView::Presence::kGone && !target.view.ailing() &&
         !target.draining;
}

bool IsThereToStay(const PlacementTarget& target) {
  return target.view.reliable() && !target.draining;
}

PlacementTarget AsIfNotSlow(PlacementTarget target) {
  target.view.slow = false;
  if (!target.view.wavers()) target.view.ailing_for = Duration::zero();
  return target;
}

}  // namespace

MovePlan::MovePlan(const ClusterShape& shape, const MovePolicy& policy)
    : shape_(shape),
      policy_(policy),
      loads_(shape, policy),
      slow_members_(shape, policy),
      knows_sizes_(AreSizesKnown(shape)),
      median_fill_(MedianFill(shape, loads_)) {
  standings_.reserve(shape.groups->size());
  for (const auto& [id, group] : *shape.groups) {
    const bool may_move = IsActivated(group) && !group.lost();
    if (may_move) standings_.push_back(Assess(group));
    if (may_move && standings_.back().is_whole()) continue;
    held_.insert(id);
    if (group.lost()) continue;
    CountCopiesUnderWay(group);
    MarkUnsettled(group);
    if (may_move) ChooseWhoGoes(standings_.back());
  }
}

const PlacementTarget& MovePlan::TargetOf(uint32_t server) const {
  static const PlacementTarget kUnknown;
  const PlacementTarget* found = shape_.targets.Find(ServerId(server));
  return found == nullptr ? kUnknown : *found;
}

MovePlan::Traffic MovePlan::TrafficOf(ServerId disk) const {
  const auto found = traffic_.find(disk);
  return found == traffic_.end() ? Traffic() : found->second;
}

bool MovePlan::IsFreeToMove(const v1::PlacementGroup& group) const {
  return !held_.contains(PgId(group.id())) && !HasChangedSet(group) &&
         shape_.sizes.contains(PgId(group.id()));
}

GroupStanding MovePlan::Assess(const v1::PlacementGroup& group) const {
  GroupStanding standing;
  standing.group = &group;
  const auto pool = shape_.pools->find(PoolId(group.pool()));
  standing.wanted = pool == shape_.pools->end() ? 0 : pool->second.copies();
  standing.bytes = loads_.BytesOf(group);
  standing.is_light = loads_.IsLight(group);
  const std::string_view disk_class = ClassOf(shape_, group);
  for (const v1::Member& member : group.members()) {
    const PlacementTarget& target = TargetOf(member.server());
    if (MayServe(member, target.view)) ++standing.serving;
    if (member.state() == v1::MEMBER_ACTIVE && !IsOfClass(target, disk_class)) ++standing.misplaced;
  }
  const bool last_copy = IsLastCopy(standing.serving, standing.wanted);
  const auto count = [&](const v1::Member& member, const PlacementTarget& target) {
    if (MayServe(member, target.view) && IsThereToStay(target)) ++standing.settled;
    if (CountsAsCopy(member, target, last_copy, policy_)) ++standing.counted;
  };
  for (const v1::Member& member : group.members()) {
    const PlacementTarget& target = TargetOf(member.server());
    const bool is_tolerated = target.view.slow && slow_members_.AreNeeded(group);
    is_tolerated ? count(member, AsIfNotSlow(target)) : count(member, target);
  }
  return standing;
}

// A syncing member whose server is there is being copied to, or about to be. Copies that may never
// end must not use up the turns of those that can.
void MovePlan::CountCopiesUnderWay(const v1::PlacementGroup& group) {
  const v1::Member* primary = PrimaryOf(group);
  if (const v1::Member* rebuilder = FindRebuilder(group)) return CountRebuild(group, *rebuilder);
  if (primary == nullptr || !MayServe(*primary, TargetOf(primary->server()).view)) return;
  for (const v1::Member& member : group.members()) {
    if (member.state() != v1::MEMBER_SYNCING) continue;
    const ServerView& view = TargetOf(member.server()).view;
    if (view.presence == ServerView::Presence::kGone || view.ailing()) continue;
    if (!TargetOf(primary->server()).view.hung) ++traffic_[ServerId(member.server())].copies_in;
    ++traffic_[ServerId(primary->server())].copies_out;
    uint64_t left = loads_.BytesOf(group);
    const auto copy = shape_.copies.find({PgId(group.id()), ServerId(member.server())});
    if (copy != shape_.copies.end() && copy->second.total_bytes > 0) {
      left = copy->second.total_bytes - std::min(copy->second.total_bytes, copy->second.done_bytes);
    }
    traffic_[ServerId(member.server())].bytes_in += static_cast<double>(left + kBytesOfAnyCopy);
  }
}

void MovePlan::CountRebuild(const v1::PlacementGroup& group, const v1::Member& rebuilder) {
  Traffic& traffic = traffic_[ServerId(rebuilder.server())];
  ++traffic.copies_in;
  traffic.bytes_in += static_cast<double>(loads_.BytesOf(group) + kBytesOfAnyCopy);
  traffic.repairs = true;
}

void MovePlan::MarkUnsettled(const v1::PlacementGroup& group) {
  for (const v1::Member& member : group.members()) {
    traffic_[ServerId(member.server())].is_unsettled = true;
  }
}

// No row says whom a new member replaces, so each plan decides that anew. Whoever goes is no load.
void MovePlan::ChooseWhoGoes(GroupStanding& standing) {
  const v1::PlacementGroup& group = *standing.group;
  if (standing.wanted == 0 || standing.settled < standing.wanted) return;
  standing.leaver = ChooseLeaver(group);
  const bool has_surplus = standing.serving > standing.wanted;
  for (const v1::Member& member : group.members()) {
    if (member.state() != v1::MEMBER_SYNCING) continue;
    const ServerId server(member.server());
    const bool has_place = standing.settled == standing.wanted && !standing.comer;
    if (has_place && standing.leaver && IsWelcome(group, server, *standing.leaver)) {
      standing.comer = server;
    } else {
      loads_.Remove(group, server);
    }
  }
  const bool rests_on_loads = standing.leaver && IsThereToStay(TargetOf(standing.leaver->value));
  if ((!has_surplus && !standing.comer) || (rests_on_loads && !knows_sizes_))
    standing.leaver.reset();
  if (standing.leaver) loads_.Remove(group, *standing.leaver);
}

// One that is there and has no more than its share stays: it has much of the data, or moves in for
// balance.
bool MovePlan::IsWelcome(const v1::PlacementGroup& group, ServerId comer, ServerId leaver) const {
  if (!IsSound(TargetOf(comer.value))) return false;
  if (!shape_.targets.contains(leaver)) return true;
  const std::string_view disk_class = ClassOf(shape_, group);
  if (!IsOfClass(TargetOf(comer.value), disk_class)) return false;
  if (!IsOfClass(TargetOf(leaver.value), disk_class)) return true;
  if (const int gained = loads_.NearnessGained(group, leaver, comer); gained != 0)
    return gained < 0;
  // A new leader has not heard yet what the move is for.
  if (!knows_sizes_ || !shape_.sizes.contains(PgId(group.id()))) return true;
  return loads_.LoadOf(group, comer) <= kWelcomeLoadFactor * loads_.LoadOf(group, leaver);
}

// Draining and wavering servers first; then slow ones that are not needed; then misplaced ones;
// then whoever shares rack or host with another member; then the most loaded. The primary last of
// equals, for a change of primary makes clients wait.
std::optional<ServerId> MovePlan::ChooseLeaver(const v1::PlacementGroup& group) const {
  std::optional<std::tuple<bool, bool, bool, bool, int, double, bool, uint64_t>> best;
  const std::string_view disk_class = ClassOf(shape_, group);
  std::optional<ServerId> leaver;
  const v1::Member* primary = PrimaryOf(group);
  for (const v1::Member& member : group.members()) {
    if (member.state() != v1::MEMBER_ACTIVE) continue;
    const PlacementTarget& target = TargetOf(member.server());
    // The last member has just been copied to, and was welcome with so much more.
    const bool is_last = &member == &*group.members().rbegin() && !loads_.IsLight(group);
    const double load = loads_.LoadOf(group, target.id) / (is_last ? kWelcomeLoadFactor : 1);
    const std::tuple rank(target.draining || target.view.wavers(),
                          target.view.slow && !slow_members_.AreNeeded(group),
                          !IsOfClass(target, disk_class), !part_spread().MayHold(group, target),
                          loads_.Neighbours(group, target), load, &member != primary,
                          MixBits((uint64_t{group.id()} << 32) | member.server()));
    if (best.has_value() && rank <= *best) continue;
    best = rank;
    leaver = ServerId(member.server());
  }
  return leaver;
}

bool MovePlan::HasRoomFor(const v1::PlacementGroup& group, ServerId disk) const {
  const TargetLoads::Disk& load = loads_.DiskOf(disk);
  const auto bytes = static_cast<double>(loads_.BytesOf(group));
  return bytes == 0 || load.bytes + bytes <= (1 - kLeastRoomLeft) * load.room;
}

bool MovePlan::WillBeFull(ServerId disk) const {
  const TargetLoads::Disk& load = loads_.DiskOf(disk);
  return 100 * load.bytes > static_cast<double>(policy_.full_percent) * load.room;
}

// Of disks with the same bytes on their way, the emptiest comes first. One that is much fuller than
// most comes last, as a small disk soon is.
double MovePlan::LoadOn(TargetLoads::Scale scale, ServerId disk) const {
  if (scale != kIncomingScale) return loads_.LoadOn(scale, disk);
  const double fill = loads_.DiskOf(disk).fill();
  const bool is_crowded = fill > kCrowdedFillFactor * median_fill_;
  return TrafficOf(disk).bytes_in + fill + (is_crowded ? kMoreBytesThanAnyRepair : 0);
}

DiskRanking::Choice MovePlan::ChooseTarget(
    const v1::PlacementGroup& group, absl::FunctionRef<bool(const PlacementTarget&)> is_allowed) {
  return ChooseOn(loads_.ScaleOf(group), group, is_allowed);
}

DiskRanking::Choice MovePlan::ChooseRepairTarget(
    const v1::PlacementGroup& group, absl::FunctionRef<bool(const PlacementTarget&)> is_allowed) {
  return ChooseOn(kIncomingScale, group, is_allowed);
}

DiskRanking::Choice MovePlan::ChooseOn(TargetLoads::Scale scale, const v1::PlacementGroup& group,
                                       absl::FunctionRef<bool(const PlacementTarget&)> is_allowed) {
  const std::string_view disk_class = ClassOf(shape_, group);
  const auto [ranking, is_new] = rankings_.try_emplace({scale, disk_class});
  if (is_new) {
    for (const auto& [id, target] : shape_.targets) {
      if (!target.view.answers() || !IsOpenForGroups(target, policy_)) continue;
      if (IsOfClass(target, disk_class)) ranking->second.Set(target, LoadOn(scale, id));
    }
  }
  return ranking->second.Best(loads_.StayingMembers(group), [&](const PlacementTarget& target) {
    return is_allowed(target) && FindMember(group, target.id) == nullptr &&
           HasRoomFor(group, target.id) && part_spread_.MayHold(group, target);
  });
}

void MovePlan::UpdateRankings(const v1::PlacementGroup& group, ServerId disk) {
  for (const TargetLoads::Scale scale :
       {TargetLoads::kByteScale, kIncomingScale, loads_.GenerationOf(group)}) {
    for (auto ranking = rankings_.lower_bound({scale, ""});
         ranking != rankings_.end() && ranking->first.first == scale; ++ranking) {
      if (ranking->second.Has(disk)) ranking->second.Set(TargetOf(disk.value), LoadOn(scale, disk));
    }
  }
}

void MovePlan::NoteRepair(const v1::PlacementGroup& group) {
  for (const v1::Member& member : group.members()) {
    traffic_[ServerId(member.server())].repairs = true;
  }
}

void MovePlan::QueueRepair(const v1::PlacementGroup& group, ServerId disk) {
  NoteRepair(group);
  traffic_[disk].repairs = true;
  traffic_[disk].bytes_in += static_cast<double>(loads_.BytesOf(group) + kBytesOfAnyCopy);
  UpdateRankings(group, disk);
}

void MovePlan::AddMember(const v1::PlacementGroup& group, ServerId disk,
                         std::optional<ServerId> leaver) {
  v1::PlacementGroup next = group;
  v1::Member& member = *next.add_members();
  member.set_server(disk.value);
  member.set_state(v1::MEMBER_SYNCING);
  ++traffic_[disk].copies_in;
  traffic_[disk].bytes_in += static_cast<double>(loads_.BytesOf(group) + kBytesOfAnyCopy);
  ++traffic_[ServerId(PrimaryOf(group)->server())].copies_out;
  loads_.Add(group, disk);
  UpdateRankings(group, disk);
  if (leaver) {
    loads_.Remove(group, *leaver);
    UpdateRankings(group, *leaver);
  } else {
    NoteRepair(next);
  }
  MarkUnsettled(next);
  Change(group, std::move(next));
}

void MovePlan::AddRebuilder(const v1::PlacementGroup& group, v1::PlacementGroup next) {
  const ServerId disk(next.members(0).server());
  CountRebuild(group, next.members(0));
  loads_.Add(group, disk);
  UpdateRankings(group, disk);
  MarkUnsettled(next);
  Change(group, std::move(next));
}

void MovePlan::HandOver(const v1::PlacementGroup& group, ServerId successor) {
  v1::PlacementGroup next = group;
  auto& members = *next.mutable_members();
  const auto found = std::find_if(members.begin(), members.end(), [&](const v1::Member& member) {
    return member.server() == successor.value;
  });
  std::swap(*found, *members.begin());
  loads_.MovePrimary(group, ServerId(PrimaryOf(group)->server()), successor);
  Change(group, std::move(next));
}

void MovePlan::Change(const v1::PlacementGroup& before, v1::PlacementGroup next) {
  held_.insert(PgId(before.id()));
  if (before.holds_parts()) changed_sets_.emplace(before.id());
  for (const v1::PlacementGroup* sibling : SiblingsOf(*shape_.pools, *shape_.groups, before)) {
    changed_sets_.emplace(sibling->id());
  }
  BeginEpoch(before, next);
  updates_.push_back(std::move(next));
}

}  // namespace cairn
