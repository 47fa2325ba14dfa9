#include "metaserver/placement/plan_moves.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "metaserver/placement/move_plan.h"
#include "metaserver/placement/plan_balance.h"
#include "metaserver/placement/plan_rebuilds.h"

namespace cairn {
namespace {

// An active member more than wanted: one goes, and with it its draining.
bool LetLeave(MovePlan& plan, const GroupStanding& standing) {
  if (standing.serving <= standing.wanted || !standing.leaver) return false;
  const PlacementTarget& leaver = plan.TargetOf(standing.leaver->value);
  const bool stays = leaver.view.reliable() && !leaver.draining;
  if (stays && standing.settled <= standing.wanted) return false;
  v1::PlacementGroup next = *standing.group;
  for (v1::Member& member : *next.mutable_members()) {
    if (member.server() == standing.leaver->value) MakeInactive(member, v1::MEMBER_LEAVING);
  }
  plan.Change(*standing.group, std::move(next));
  return true;
}

// All copies are there without them: what they would catch up with, others have.
bool DropSyncing(MovePlan& plan, const GroupStanding& standing) {
  v1::PlacementGroup next = *standing.group;
  auto& members = *next.mutable_members();
  const auto dropped = std::remove_if(members.begin(), members.end(), [&](const auto& member) {
    return member.state() == v1::MEMBER_SYNCING && ServerId(member.server()) != standing.comer;
  });
  if (dropped == members.end()) return false;
  members.erase(dropped, members.end());
  plan.Change(*standing.group, std::move(next));
  return true;
}

bool IsCatchingUp(const MovePlan& plan, const v1::PlacementGroup& group) {
  return std::any_of(group.members().begin(), group.members().end(), [&](const auto& member) {
    return member.state() == v1::MEMBER_SYNCING && plan.TargetOf(member.server()).view.answers();
  });
}

// A group with two copies or more waits for the disk that will be done first, because the repair
// ends with the last disk. Otherwise a busy disk is waited for only rather than putting the copy
// beside another one, from where it would have to move again. A last copy waits for nothing. A
// group that cannot write, and in which nobody catches up, takes a disk on probation if there is
// no other.
void Grow(MovePlan& plan, const GroupStanding& standing) {
  const v1::PlacementGroup& group = *standing.group;
  const auto is_reliable = [](const PlacementTarget& target) { return target.view.reliable(); };
  const auto is_free = [&](const PlacementTarget& target) {
    return plan.TrafficOf(target.id).copies_in < plan.policy().copies_in;
  };
  // Nothing is at risk in a drain, so its bytes go where they can stay.
  const bool is_urgent = standing.serving < standing.wanted && !standing.is_light;
  const bool may_wait = !IsLastCopy(standing.serving, standing.wanted);
  const auto choose = [&](absl::FunctionRef<bool(const PlacementTarget&)> suits) {
    const auto is_allowed = [&](const PlacementTarget& target) {
      return suits(target) && !(may_wait && plan.WillBeFull(target.id));
    };
    return is_urgent ? plan.ChooseRepairTarget(group, is_allowed)
                     : plan.ChooseTarget(group, is_allowed);
  };
  const ServerId primary(PrimaryOf(group)->server());
  const bool can_send = plan.TrafficOf(primary).copies_out < plan.policy().copies_out;
  const DiskRanking::Choice best = choose(is_reliable);
  const bool is_busy = best.disk != nullptr && (!can_send || !is_free(*best.disk));
  if (is_busy && is_urgent && may_wait) return plan.QueueRepair(group, best.disk->id);
  if (!can_send) return plan.NoteRepair(group);
  DiskRanking::Choice chosen = best;
  if (is_busy) {
    plan.NoteRepair(group);
    chosen = choose([&](const auto& target) { return is_reliable(target) && is_free(target); });
    if (may_wait && chosen.disk != nullptr && best.nearness < chosen.nearness) return;
  }
  const bool is_stranded =
      standing.serving < MinActiveOf(plan.shape(), group) && !IsCatchingUp(plan, group);
  if (chosen.disk == nullptr && is_stranded) chosen = choose(is_free);
  if (chosen.disk != nullptr) plan.AddMember(group, chosen.disk->id, std::nullopt);
}

void PlanRepairs(MovePlan& plan) {
  std::vector<const GroupStanding*> open;
  for (const GroupStanding& standing : plan.standings()) {
    if (standing.wanted == 0 || standing.serving == 0) continue;
    if (std::optional<v1::PlacementGroup> next = plan.slow_members().Plan(*standing.group)) {
      plan.Change(*standing.group, *std::move(next));
    } else if (!standing.is_whole()) {
      open.push_back(&standing);
    }
  }
  // Fewest copies first, then most bytes.
  std::stable_sort(open.begin(), open.end(), [](const auto* a, const auto* b) {
    return std::tuple(a->serving, b->bytes) < std::tuple(b->serving, a->bytes);
  });
  for (const GroupStanding* standing : open) {
    if (plan.HasChangedSet(*standing->group)) continue;
    if (standing->settled >= standing->wanted) {
      if (!LetLeave(plan, *standing)) DropSyncing(plan, *standing);
      continue;
    }
    if (IsCatchingUp(plan, *standing->group)) plan.NoteRepair(*standing->group);
    if (standing->counted < standing->wanted) Grow(plan, *standing);
  }
}

}  // namespace

bool KeepsItsCopies(const PlacementTarget& target, const MovePolicy& policy) {
  return CountsAsCopy(v1::Member::default_instance(), target, /*last_copy=*/false, policy);
}

bool CountsAsCopy(const v1::Member& member, const PlacementTarget& target, bool last_copy,
                  const MovePolicy& policy) {
  if (member.state() == v1::MEMBER_LEAVING || target.draining) return false;
  if (target.view.reliable()) return true;
  if (last_copy || target.skip_grace) return false;
  // However short the grace is, one late heartbeat starts no repair.
  if (target.view.presence == ServerView::Presence::kQuiet && !target.view.ailing()) return true;
  return target.in_maintenance || std::max(target.silence, target.view.ailing_for) < policy.grace;
}

bool IsOpenForGroups(const PlacementTarget& target, const MovePolicy& policy) {
  if (target.draining || target.in_maintenance) return false;
  if (target.stored_bytes && target.total_bytes != 0) {
    const auto stored = static_cast<double>(*target.stored_bytes);
    const double room = stored + static_cast<double>(target.available_bytes);
    return 100 * stored < static_cast<double>(policy.full_percent) * room;
  }
  const uint64_t used = target.total_bytes - std::min(target.total_bytes, target.available_bytes);
  return target.total_bytes == 0 || used / policy.full_percent < target.total_bytes / 100;
}

bool MayTakeGroups(const PlacementTarget& target, const MovePolicy& policy) {
  return target.view.reliable() && IsOpenForGroups(target, policy);
}

uint32_t MinActiveOf(const ClusterShape& shape, const v1::PlacementGroup& group) {
  const auto pool = shape.pools->find(PoolId(group.pool()));
  return pool == shape.pools->end() ? 1 : std::max(pool->second.min_active(), 1u);
}

std::string_view ClassOf(const ClusterShape& shape, const v1::PlacementGroup& group) {
  const auto pool = shape.pools->find(PoolId(group.pool()));
  return pool == shape.pools->end() ? std::string_view() : pool->second.disk_class();
}

std::vector<const PlacementTarget*> ListDisksInService(const ClusterShape& shape,
                                                       std::string_view disk_class) {
  std::vector<const PlacementTarget*> disks;
  for (const auto& [id, target] : shape.targets) {
    const bool is_gone = target.view.presence == ServerView::Presence::kGone;
    if (!is_gone && !target.draining && IsOfClass(target, disk_class)) disks.push_back(&target);
  }
  return disks;
}

std::vector<v1::PlacementGroup> PlanMoves(const ClusterShape& shape, const MovePolicy& policy) {
  MovePlan plan(shape, policy);
  PlanRebuilds(plan);
  PlanRepairs(plan);
  PlanBalance(plan);
  return plan.TakeUpdates();
}

}  // namespace cairn
