// What a placement group does about members that are slow (decision 0036). Pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "common/ids.h"
#include "metaserver/placement/plan_moves.h"

namespace cairn {

// Confined to one plan. Its arguments must outlive it.
class SlowMembers {
 public:
  SlowMembers(const ClusterShape& shape, const MovePolicy& policy);

  // Returns whether the group has slow members, and without them cannot have all its copies or
  // cannot have them as far apart. Speed thus never costs a failure domain.
  bool AreNeeded(const v1::PlacementGroup& group) const;

  // Returns whether the group can go on without its slow members, for writes and for its copies.
  bool MayPassBy(const v1::PlacementGroup& group) const;

  // Returns the group's next members, in the same epoch, or nothing if they stay as they are.
  // - A slow member is passed by if enough others are active for writes, and it is not needed. An
  //   active one leaves first, so that it serves no outdated bytes (rule C1).
  // - A member that is passed by may catch up again once it is not slow, or is needed.
  // - A slow primary hands over to a member that is not ailing.
  // REQUIRES: the group's epoch is activated.
  std::optional<v1::PlacementGroup> Plan(const v1::PlacementGroup& group) const;

 private:
  using Disks = std::vector<const PlacementTarget*>;
  // The disks that may take a copy, by chunkserver.
  using Spares = std::map<ServerId, Disks>;
  // A late heartbeat, or a disk that is nearly too full, neither begins nor ends a passing by.
  enum class Purpose { kToBegin, kToGoOn };

  const PlacementTarget* FindTarget(const v1::Member& member) const;
  bool IsSlow(const v1::Member& member) const;
  bool IsPromptCopy(const v1::Member& member) const;
  static bool IsUsable(const PlacementTarget& target, Purpose purpose);
  void ListSpares();
  // Adds the farthest disks to `chosen` until they are `copies`, and returns how near all pairs of
  // them are in sum. Returns nothing if there are too few.
  std::optional<int> Spread(const v1::PlacementGroup& group, Disks chosen, size_t copies,
                            Purpose purpose) const;
  bool CanBeReplaced(const v1::PlacementGroup& group, Purpose purpose) const;
  bool HandOver(v1::PlacementGroup& group) const;

  const ClusterShape& shape_;
  const MovePolicy& policy_;
  std::map<Purpose, Spares> spares_;
  // By the class of a pool: what the spares have left after all that the slow disks hold of it.
  std::map<std::string_view, double> spare_bytes_;
  mutable std::map<PgId, bool> needed_;
};

// Returns those nearly full disks whose groups could all pass them by, if all such disks were full.
std::set<ServerId> FindDisksWithRoomElsewhere(const ClusterShape& shape, const MovePolicy& policy);

}  // namespace cairn
