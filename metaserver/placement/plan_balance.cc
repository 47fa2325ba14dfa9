#include "metaserver/placement/plan_balance.h"

#include <algorithm>
#include <cmath>
#include <set>
#include <utility>

#include "common/hash.h"

namespace cairn {
namespace {

using Disk = TargetLoads::Disk;

// A round of moves begins when a disk is so far from its even bytes, if that is worth this part of
// its room. Otherwise the first files of a cluster would keep it moving.
constexpr double kBalanceLimit = 0.08;
constexpr double kLeastPartOfRoom = 0.001;
// Moves between pools fill some groups and empty others, so a small difference does not last.
constexpr double kLeastPartOfRoomDuringMoves = 0.02;
// A source that has nothing for so many disks is given up, which bounds the work of a plan.
constexpr int kMostFruitlessTries = 64;

bool IsOff(const Disk& disk, double limit) {
  return std::abs(disk.fill() - 1) > limit;
}

double ExcessOf(const Disk& disk) {
  return disk.bytes - disk.even_bytes;
}

// Returns who would leave the group once `to` has joined it, or nothing if that is `to` itself.
std::optional<ServerId> LeaverWith(const MovePlan& plan, const v1::PlacementGroup& group,
                                   ServerId to) {
  v1::PlacementGroup grown = group;
  v1::Member& added = *grown.add_members();
  added.set_server(to.value);
  added.set_state(v1::MEMBER_ACTIVE);
  const std::optional<ServerId> leaver = plan.ChooseLeaver(grown);
  return leaver == to ? std::nullopt : leaver;
}

// Moves bytes from the fullest disks to the emptiest.
class ByteMoves {
 public:
  enum class Rule {
    // From above the even bytes to below them, so that no byte moves twice.
    kDirect,
    // Between any two disks that come closer by it. This is for what the failure domains, or the
    // sizes of the groups, leave after that.
    kPairwise,
  };

  ByteMoves(MovePlan& plan, Rule rule) : plan_(plan), rule_(rule) {}

  void Run() {
    for (const auto& [id, target] : plan_.shape().targets) Enlist(id);
    while (!targets_.empty()) {
      const ServerId to = targets_.begin()->second;
      targets_.erase(targets_.begin());
      MoveOneTo(to);
    }
  }

 private:
  using Queue = std::set<std::pair<double, ServerId>>;

  const Disk& DiskOf(ServerId id) const { return plan_.loads().DiskOf(id); }

  void Enlist(ServerId id) {
    const Disk& disk = DiskOf(id);
    const MovePlan::Traffic traffic = plan_.TrafficOf(id);
    if (!disk.stays || !disk.target->view.reliable() || traffic.repairs) return;
    const bool any = rule_ == Rule::kPairwise;
    if (any || ExcessOf(disk) > 0) sources_.emplace(-disk.fill(), id);
    const bool takes =
        !disk.target->in_maintenance && traffic.copies_in < plan_.policy().rebalanced;
    if (takes && (any || ExcessOf(disk) < 0)) targets_.emplace(disk.fill(), id);
  }

  void Delist(ServerId id) {
    sources_.erase({-DiskOf(id).fill(), id});
    targets_.erase({DiskOf(id).fill(), id});
  }

  void MoveOneTo(ServerId to) {
    const double limit = rule_ == Rule::kDirect ? kBalanceGoal : kBalanceLimit;
    const bool is_short = DiskOf(to).fill() < 1 - limit;
    for (auto source = sources_.begin(); source != sources_.end();) {
      const ServerId from = source->second;
      if (DiskOf(from).fill() <= DiskOf(to).fill() + kBalanceGoal) return;
      if (!is_short && DiskOf(from).fill() <= 1 + limit) return;
      if (const v1::PlacementGroup* group = ChooseGroup(from, to)) return Move(*group, from, to);
      source =
          ++fruitless_[from] < kMostFruitlessTries ? std::next(source) : sources_.erase(source);
    }
  }

  void Move(const v1::PlacementGroup& group, ServerId from, ServerId to) {
    Delist(from);
    Delist(to);
    plan_.AddMember(group, to, from);
    Enlist(from);
    Enlist(to);
  }

  // The target ends less full than the source was, so the source is the one that leaves, and no
  // group moves back.
  double MostBytes(const Disk& from, const Disk& to) const {
    const double gap = from.fill() - to.fill();
    const double most = 0.9 * gap * to.even_bytes;
    if (rule_ == Rule::kPairwise) {
      return std::min(
          most,
          1.5 * gap / (1 / std::max(from.even_bytes, 1.0) + 1 / std::max(to.even_bytes, 1.0)));
    }
    // A disk that is to hold nothing gives up groups of any size.
    const double spare = from.even_bytes < 1 ? from.bytes : kBalanceGoal * from.even_bytes;
    return std::min({most, ExcessOf(from) + spare, kBalanceGoal * to.even_bytes - ExcessOf(to)});
  }

  // Groups are taken in no order of size or age, so that the target gets its part of each kind.
  const v1::PlacementGroup* ChooseGroup(ServerId from, ServerId to) const {
    const double most = MostBytes(DiskOf(from), DiskOf(to));
    const std::vector<const v1::PlacementGroup*>& groups = DiskOf(from).groups;
    const uint64_t first = MixBits(MixBits(from.value) + to.value + groups.size()) >> 1;
    for (size_t i = 0; i < groups.size(); ++i) {
      const v1::PlacementGroup& group = *groups[(first + i) % groups.size()];
      const auto bytes = static_cast<double>(plan_.loads().BytesOf(group));
      if (bytes <= most && MayMove(group, from, to)) return &group;
    }
    return nullptr;
  }

  bool MayMove(const v1::PlacementGroup& group, ServerId from, ServerId to) const {
    if (!plan_.IsFreeToMove(group) || FindMember(group, to) != nullptr) return false;
    if (plan_.loads().IsLight(group)) return false;
    if (!plan_.part_spread().MayHold(group, plan_.TargetOf(to.value))) return false;
    if (!IsOfClass(plan_.TargetOf(to.value), ClassOf(plan_.shape(), group))) return false;
    const ServerId primary(PrimaryOf(group)->server());
    if (plan_.TrafficOf(primary).copies_out >= plan_.policy().rebalanced) return false;
    if (!plan_.HasRoomFor(group, to) || plan_.loads().NearnessGained(group, from, to) > 0) {
      return false;
    }
    return LeaverWith(plan_, group, to) == from;
  }

  MovePlan& plan_;
  const Rule rule_;
  Queue sources_;  // The fullest is first.
  Queue targets_;  // The emptiest is first.
  absl::flat_hash_map<ServerId, int> fruitless_;
};

// A disk that is new, or has gained much room, has far fewer groups than its weight deserves.
bool NeedsRound(const MovePlan& plan) {
  double memberships = 0;
  double weights = 0;
  for (const auto& [id, target] : plan.shape().targets) {
    const Disk& disk = plan.loads().DiskOf(id);
    memberships += static_cast<double>(disk.groups.size());
    weights += disk.stays ? disk.weight : 0;
  }
  const double least_part =
      plan.shape().files_are_moving ? kLeastPartOfRoomDuringMoves : kLeastPartOfRoom;
  return std::ranges::any_of(plan.shape().targets, [&](const auto& entry) {
    const Disk& disk = plan.loads().DiskOf(entry.first);
    if (!disk.stays || !IsOff(disk, kBalanceLimit)) return false;
    return std::abs(ExcessOf(disk)) > least_part * disk.room ||
           2 * static_cast<double>(disk.groups.size()) * weights < memberships * disk.weight;
  });
}

// Returns whether bytes are on their way, now or by this plan.
bool BalanceBytes(MovePlan& plan) {
  bool is_moving = false;
  bool is_copying = false;
  for (const GroupStanding& standing : plan.standings()) {
    is_moving = is_moving || (standing.leaver && !standing.is_light);
    is_copying = is_copying || (standing.comer && !standing.is_light);
  }
  const bool continues =
      (is_moving || plan.shape().was_balancing) && !plan.shape().files_are_moving;
  if (!continues && !NeedsRound(plan)) return is_moving && is_copying;
  const size_t before = plan.change_count();
  ByteMoves(plan, ByteMoves::Rule::kDirect).Run();
  if (!is_moving && plan.change_count() == before) {
    ByteMoves(plan, ByteMoves::Rule::kPairwise).Run();
  }
  return is_copying || plan.change_count() != before;
}

enum class Gain { kDistance, kDistanceOrLoad };

// The group takes in the disk that suits it best, if that is better than one of its members.
void MoveIfBetter(MovePlan& plan, const v1::PlacementGroup& group, Gain gain) {
  const uint32_t limit = plan.policy().rebalanced;
  if (plan.TrafficOf(ServerId(PrimaryOf(group)->server())).copies_out >= limit) return;
  const PlacementTarget* to =
      plan.ChooseTarget(group, [](const auto& target) { return target.view.reliable(); }).disk;
  if (to == nullptr || plan.TrafficOf(to->id).copies_in >= limit) return;
  const auto improves = [&](ServerId from) {
    // Its disk may have moved to a host that has too many parts of the set now (rule E6).
    if (!plan.part_spread().MayHold(group, plan.TargetOf(from.value))) return true;
    return gain == Gain::kDistance ? plan.loads().NearnessGained(group, from, to->id) < 0
                                   : plan.loads().MoveImproves(group, from, to->id);
  };
  const auto may_leave = [&](const v1::Member& each) { return improves(ServerId(each.server())); };
  if (std::ranges::none_of(group.members(), may_leave)) return;
  const std::optional<ServerId> leaver = LeaverWith(plan, group, to->id);
  if (leaver && improves(*leaver)) plan.AddMember(group, to->id, leaver);
}

// Replaces one misplaced member of a group at a time. Returns whether any such copy is under way.
bool MoveToClasses(MovePlan& plan) {
  const uint32_t limit = plan.policy().rebalanced;
  const auto is_fit = [&](const PlacementTarget& target) {
    return target.view.reliable() && !plan.WillBeFull(target.id);
  };
  bool is_moving = false;
  for (const GroupStanding& standing : plan.standings()) {
    const v1::PlacementGroup& group = *standing.group;
    if (standing.misplaced == 0) continue;
    is_moving = is_moving || standing.leaver.has_value();
    if (!plan.IsFreeToMove(group)) continue;
    if (plan.TrafficOf(ServerId(PrimaryOf(group)->server())).copies_out >= limit) continue;
    const PlacementTarget* to = plan.ChooseTarget(group, is_fit).disk;
    if (to == nullptr || plan.TrafficOf(to->id).copies_in >= limit) continue;
    if (const std::optional<ServerId> leaver = LeaverWith(plan, group, to->id)) {
      plan.AddMember(group, to->id, leaver);
      is_moving = true;
    }
  }
  return is_moving;
}

bool IsCrowded(const MovePlan& plan, const v1::PlacementGroup& group) {
  if (group.holds_parts() && !group.members().empty()) {
    return plan.loads().Neighbours(group, plan.TargetOf(group.members(0).server())) > 0;
  }
  const TargetLoads::Neighbourhood members = plan.loads().StayingMembers(group);
  for (size_t i = 0; i < members.size(); ++i) {
    for (size_t j = 0; j < i; ++j) {
      if (NearnessOf(*members[i], *members[j]) > 0) return true;
    }
  }
  return false;
}

// Counts change while a disk is away or a repair runs, and change back afterwards.
absl::flat_hash_set<ServerId> DisksThatLackCopies(const MovePlan& plan) {
  absl::flat_hash_set<ServerId> disks;
  for (const GroupStanding& standing : plan.standings()) {
    if (standing.settled >= standing.wanted) continue;
    for (const v1::Member& member : standing.group->members()) disks.emplace(member.server());
  }
  return disks;
}

// A disk that leads more groups than another member, by size, hands one over. Clients wait for
// that, so a disk hands over only a few at a time.
void EvenPrimaries(MovePlan& plan) {
  absl::flat_hash_map<ServerId, uint32_t> hand_overs;
  for (const GroupStanding& standing : plan.standings()) {
    const v1::PlacementGroup& group = *standing.group;
    if (!plan.IsFreeToMove(group)) continue;
    const auto leads_with = [&](ServerId disk, double more) {
      return (plan.loads().PrimariesOf(group, disk) + more) /
             std::max(plan.loads().DiskOf(disk).room, 1.0);
    };
    const auto is_free = [&](ServerId disk) {
      return !plan.TrafficOf(disk).is_unsettled && !plan.TargetOf(disk.value).full &&
             hand_overs[disk] < plan.policy().hand_overs;
    };
    const ServerId primary(PrimaryOf(group)->server());
    ServerId best = primary;
    double fewest = leads_with(primary, 0);
    for (const v1::Member& member : group.members()) {
      const ServerId disk(member.server());
      if (leads_with(disk, 1.5) > fewest || plan.TargetOf(disk.value).view.slow) continue;
      best = disk;
      fewest = leads_with(disk, 1.5);
    }
    if (best == primary || !is_free(primary) || !is_free(best)) continue;
    ++hand_overs[primary];
    ++hand_overs[best];
    plan.HandOver(group, best);
  }
}

}  // namespace

void PlanBalance(MovePlan& plan) {
  if (!plan.knows_sizes()) return;
  const absl::flat_hash_set<ServerId> lacking = DisksThatLackCopies(plan);
  const auto is_calm = [&](const v1::PlacementGroup& group) {
    return std::ranges::none_of(group.members(), [&](const v1::Member& member) {
      return lacking.contains(ServerId(member.server()));
    });
  };
  for (const GroupStanding& standing : plan.standings()) {
    const v1::PlacementGroup& group = *standing.group;
    if (standing.misplaced == 0 && IsCrowded(plan, group) && plan.IsFreeToMove(group)) {
      MoveIfBetter(plan, group, Gain::kDistance);
    }
  }
  if (MoveToClasses(plan) || BalanceBytes(plan)) return;
  for (const GroupStanding& standing : plan.standings()) {
    const v1::PlacementGroup& group = *standing.group;
    if (standing.is_light && standing.misplaced == 0 && plan.IsFreeToMove(group) &&
        is_calm(group)) {
      MoveIfBetter(plan, group, Gain::kDistanceOrLoad);
    }
  }
  EvenPrimaries(plan);
}

}  // namespace cairn
