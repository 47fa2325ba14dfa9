// What a placement group does about members that are slow (decision 0036). Pure.
#pragma once

#include <map>
#include <optional>

#include "common/ids.h"
#include "metaserver/placement/plan_moves.h"
#include "metaserver/placement/target_loads.h"

namespace cairn {

// Confined to one plan. Its arguments must outlive it.
class SlowMembers {
 public:
  SlowMembers(const ClusterShape& shape, const TargetLoads& loads, const MovePolicy& policy)
      : shape_(shape), loads_(loads), policy_(policy) {}

  // Returns whether the group has slow members and cannot have all its copies without them. A disk
  // that is nearer to the other members does not count, so speed never costs a failure domain.
  bool AreNeeded(const v1::PlacementGroup& group) const;

  // Returns the group's next members, in the same epoch, or nothing if they stay as they are.
  // - A slow member is passed by if enough others are active for writes, and it is not needed. An
  //   active one leaves first, so that it serves no outdated bytes (rule C1).
  // - A member that is passed by may catch up again once it is not slow, or is needed.
  // - A slow primary hands over to a member that is not ailing.
  // REQUIRES: the group's epoch is activated.
  std::optional<v1::PlacementGroup> Plan(const v1::PlacementGroup& group) const;

 private:
  // A late heartbeat must neither begin nor end a passing by.
  enum class QuietDisks { kCount, kDoNotCount };

  const PlacementTarget* FindTarget(const v1::Member& member) const;
  bool IsSlow(const v1::Member& member) const;
  bool IsPromptCopy(const v1::Member& member) const;
  bool CanBeReplaced(const v1::PlacementGroup& group, QuietDisks quiet) const;
  bool HandOver(v1::PlacementGroup& group) const;

  const ClusterShape& shape_;
  const TargetLoads& loads_;
  const MovePolicy& policy_;
};

// Returns for each slow disk that is heard how many groups wait for it to leave, if any do.
std::map<ServerId, int> CountSlowLeavers(const ClusterShape& shape);

}  // namespace cairn
