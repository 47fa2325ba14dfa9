// One plan of moves while it is being made: how each group stands, what each disk has under way,
// and the rows that change. Repair and balance both add to it. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "metaserver/placement/coded_sets.h"
#include "metaserver/placement/disk_ranking.h"
#include "metaserver/placement/plan_moves.h"
#include "metaserver/placement/plan_slow_members.h"
#include "metaserver/placement/target_loads.h"

namespace cairn {

// One group as the planner sees it.
struct GroupStanding {
  const v1::PlacementGroup* group = nullptr;
  uint32_t wanted = 0;
  uint32_t serving = 0;    // active, alive or quiet, not restarted
  uint32_t settled = 0;    // serving, reliable, on servers that stay
  uint32_t counted = 0;    // members that are a copy, now or soon
  uint32_t misplaced = 0;  // active members on another class than the pool's
  uint64_t bytes = 0;
  bool is_light = false;
  std::optional<ServerId> leaver;  // It goes when the group has a copy more than it wants.
  std::optional<ServerId> comer;   // This syncing member is to be that copy.

  // It has its copies and no other member.
  bool is_whole() const {
    return wanted > 0 && settled == wanted && group->members_size() == static_cast<int>(wanted);
  }
};

// Its arguments must outlive it. Thread-compatible.
class MovePlan {
 public:
  struct Traffic {
    uint32_t copies_in = 0;
    uint32_t copies_out = 0;
    double bytes_in = 0;        // Its copies under way, and those that wait for it, bring these.
    bool repairs = false;       // One of its groups lacks a copy that can be made.
    bool is_unsettled = false;  // One of its groups is not whole, or is changing.
  };

  MovePlan(const ClusterShape& shape, const MovePolicy& policy);

  const ClusterShape& shape() const { return shape_; }
  const MovePolicy& policy() const { return policy_; }
  const TargetLoads& loads() const { return loads_; }
  const SlowMembers& slow_members() const { return slow_members_; }
  const PlacementTarget& TargetOf(uint32_t server) const;
  Traffic TrafficOf(ServerId disk) const;
  // Of the groups that may move, in the order of their ids. Who was in an epoch that is not
  // activated may still be the source, so such a group is not among them (rule C3).
  const std::vector<GroupStanding>& standings() const { return standings_; }
  // It is false while the loads lack much, as in a new leader's first moments.
  bool knows_sizes() const { return knows_sizes_; }
  // Returns whether the group is whole, its size is known, and this plan has not changed it.
  bool IsFreeToMove(const v1::PlacementGroup& group) const;

  // A plan changes one group of a set, because it judges rule E6 by the rows.
  bool HasChangedSet(const v1::PlacementGroup& group) const {
    return changed_sets_.contains(PgId(group.id()));
  }
  const PartSpread& part_spread() const { return part_spread_; }
  // Returns the active member that the group can best do without.
  std::optional<ServerId> ChooseLeaver(const v1::PlacementGroup& group) const;
  // Looks among the disks that answer, are open for groups, have the pool's class, and have room.
  DiskRanking::Choice ChooseTarget(const v1::PlacementGroup& group,
                                   absl::FunctionRef<bool(const PlacementTarget&)> is_allowed);
  // The same for a group that lacks a copy. The disk with the fewest bytes on their way comes
  // first, so that all disks finish a repair together.
  DiskRanking::Choice ChooseRepairTarget(
      const v1::PlacementGroup& group, absl::FunctionRef<bool(const PlacementTarget&)> is_allowed);
  bool HasRoomFor(const v1::PlacementGroup& group, ServerId disk) const;
  // Returns whether the copies under way will take the disk to the placement limit.
  bool WillBeFull(ServerId disk) const;

  void NoteRepair(const v1::PlacementGroup& group);
  // The group waits for its turn at this disk, which the rest of the plan reckons with.
  void QueueRepair(const v1::PlacementGroup& group, ServerId disk);
  // The disk joins as a syncing member. `leaver` is the one that it will replace.
  void AddMember(const v1::PlacementGroup& group, ServerId disk, std::optional<ServerId> leaver);
  // The first member of `next` is to decode the parts of the group.
  void AddRebuilder(const v1::PlacementGroup& group, v1::PlacementGroup next);
  void HandOver(const v1::PlacementGroup& group, ServerId successor);
  void Change(const v1::PlacementGroup& before, v1::PlacementGroup next);
  size_t change_count() const { return updates_.size(); }
  std::vector<v1::PlacementGroup> TakeUpdates() { return std::move(updates_); }

 private:
  GroupStanding Assess(const v1::PlacementGroup& group) const;
  void CountCopiesUnderWay(const v1::PlacementGroup& group);
  void CountRebuild(const v1::PlacementGroup& group, const v1::Member& rebuilder);
  void MarkUnsettled(const v1::PlacementGroup& group);
  void ChooseWhoGoes(GroupStanding& standing);
  bool IsWelcome(const v1::PlacementGroup& group, ServerId comer, ServerId leaver) const;
  double LoadOn(TargetLoads::Scale scale, ServerId disk) const;
  DiskRanking::Choice ChooseOn(TargetLoads::Scale scale, const v1::PlacementGroup& group,
                               absl::FunctionRef<bool(const PlacementTarget&)> is_allowed);
  void UpdateRankings(const v1::PlacementGroup& group, ServerId disk);

  const ClusterShape& shape_;
  const MovePolicy& policy_;
  TargetLoads loads_;
  const SlowMembers slow_members_;
  const PartSpread part_spread_{shape_};
  const bool knows_sizes_;
  const double median_fill_;
  std::vector<GroupStanding> standings_;
  absl::flat_hash_map<ServerId, Traffic> traffic_;
  absl::flat_hash_set<PgId> held_;          // These groups are not free to move.
  absl::flat_hash_set<PgId> changed_sets_;  // All groups of those.
  // By scale and the class of a pool. Each is made when it is first needed.
  std::map<std::pair<TargetLoads::Scale, std::string_view>, DiskRanking> rankings_;
  std::vector<v1::PlacementGroup> updates_;
};

}  // namespace cairn
