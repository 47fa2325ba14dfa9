// A placement group as the cluster map describes it, and the role that this gives a server.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cairn/v1/common.pb.h"
#include "common/ids.h"
#include "common/status.h"

namespace cairn {

struct GroupMember {
  ServerId server;
  bool active = false;
  Incarnation incarnation;  // This start of the server is the one that is active.
  bool leaving = false;     // It stops being a member once it knows of this epoch (rule C1).
  bool passed_by = false;   // It is slow, and the group goes on without it (decision 0036).
  bool rebuilds = false;    // It has yet to decode the group's parts.
};

// A member that was active in the last activated epoch, as it ran then.
struct ActivatedMember {
  ServerId server;
  Incarnation incarnation;
  std::string boot_id;
};

// One placement group at one epoch. Immutable.
struct GroupRow {
  PgId id;
  Epoch epoch;
  PoolId pool;
  // The primary is recorded as serving in this epoch. Nothing is answered before that (rule C3).
  bool activated = false;
  // All copies lost power before this epoch, so older writes that were not synced may be gone.
  Epoch power_lost;
  uint64_t changed_at = 0;  // The version of the map.
  std::vector<GroupMember> members;
  Epoch last_activated;
  std::vector<ActivatedMember> last_active;
  bool holds_parts = false;  // Its pool is erasure-coded.
  bool is_lost = false;

  // The first active member.
  std::optional<ServerId> primary() const;
  // Returns whether the primary has yet to decode the group's parts.
  bool IsRebuilding() const;
  bool IsMember(ServerId server) const;
  bool IsActive(ServerId server) const;
  size_t active_count() const;
  std::vector<ServerId> Active(ServerId except) const;
  std::vector<ServerId> Syncing() const;
  std::vector<ServerId> Leaving() const;
};
using GroupRowPtr = std::shared_ptr<const GroupRow>;

GroupRowPtr GroupRowOf(const v1::PlacementGroup& message);
// Maps may overtake each other. Returns whether `message` is to replace `known`.
bool Supersedes(const v1::PlacementGroup& message, const GroupRow& known);

// A leaving member has no role. Nor has a server that was restarted since it was active (rule C2).
enum class OwnRole { kNone, kSyncing, kReplica, kPrimary };
OwnRole RoleIn(const GroupRow& row, ServerId self, Incarnation incarnation);

// What the map says of a group and of this server's part in it.
struct Assignment {
  GroupRowPtr row;  // Null if the group is not known.
  OwnRole role = OwnRole::kNone;
  uint32_t min_active = 1;
};

// These three require a known group.

// kNotPrimary: this server is not the primary.
Status CheckIsPrimary(const Assignment& assignment);
// kNotPrimary: `sender` is not the primary. kStaleEpoch: this server has no role.
Status CheckSentByPrimary(const Assignment& assignment, ServerId sender);
// kNotPrimary: one of the two is not a member.
Status CheckSentByMember(const GroupRow& row, ServerId self, ServerId sender);

}  // namespace cairn
