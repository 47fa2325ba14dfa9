// Which groups shall get a new member, and which lose one: repair, drain and rebalance. The rules
// are in README.md beside this file. Pure: the same input gives the same plan.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "cairn/v1/common.pb.h"
#include "common/clock.h"
#include "common/disk_class.h"
#include "common/ids.h"
#include "metaserver/placement/group_row.h"
#include "metaserver/placement/id_table.h"

namespace cairn {

// A server as placement sees it.
struct PlacementTarget {
  ServerId id;
  ServerId chunkserver{0};  // the process it is a disk of; 0: its own
  std::string host;
  std::string rack;
  ServerView view;
  Duration silence{0};
  bool draining = false;
  bool in_maintenance = false;  // its copies are not made anew elsewhere
  bool skip_grace = false;      // its copies are made anew at once
  uint64_t total_bytes = 0;     // 0: not known
  uint64_t available_bytes = 0;
  std::optional<uint64_t> stored_bytes;  // by Cairn
  // It has no room for writes. Its view then calls it slow, because groups do without it likewise.
  bool full = false;
  std::string disk_class{};
};

struct GroupSize {
  uint64_t chunks = 0;
  uint64_t bytes = 0;
};
using GroupSizes = absl::flat_hash_map<PgId, GroupSize>;

// How far one catch-up is, as its primary last said.
struct CopyState {
  uint64_t total_bytes = 0;
  uint64_t done_bytes = 0;
  bool throttled = false;
  std::optional<uint64_t> copied_bytes = std::nullopt;
};

// No group moves to a disk that it would leave with less than this part of its room.
inline constexpr double kLeastRoomLeft = 0.03;

struct MovePolicy {
  Duration grace = std::chrono::seconds(30);
  uint32_t copies_in = 8;      // groups one server takes in at once
  uint32_t copies_out = 12;    // groups one primary copies from at once
  uint32_t rebalanced = 4;     // the same two limits for groups that move only for balance
  uint32_t hand_overs = 2;     // primaries that one server gives or takes at once
  uint64_t full_percent = 90;  // with that much of its room used a server takes no repairs
};

struct ClusterShape {
  const std::map<PoolId, v1::Pool>* pools = nullptr;
  const IdTable<PgId, v1::PlacementGroup>* groups = nullptr;
  IdTable<ServerId, PlacementTarget> targets;
  GroupSizes sizes;  // those that are known
  std::map<std::pair<PgId, ServerId>, CopyState> copies;
  bool was_balancing = false;  // Bytes have just moved for balance, so that round goes on.
  bool files_are_moving = false;  // Files are changing pools, while space is not short.
  bool replicas_send = false;  // A backfill takes its bytes from every active member.
};

// Groups' next states, each with its epoch one higher; empty when nothing is to be moved. It takes
// nobody out for having failed, which is the job of PlanMembers.
std::vector<v1::PlacementGroup> PlanMoves(const ClusterShape& shape, const MovePolicy& policy);

// Does this member count as one of the copies wanted, now or soon? Not if its server drains, or has
// been silent or ailing for longer than the grace time and is not in maintenance; with one copy
// left neither is waited for.
bool CountsAsCopy(const v1::Member& member, const PlacementTarget& target, bool last_copy,
                  const MovePolicy& policy);

// The same for the copies of groups that have others.
bool KeepsItsCopies(const PlacementTarget& target, const MovePolicy& policy);

// One copy of several is left. One that is alone by choice is waited for: nobody could copy from it
// while it is away.
constexpr bool IsLastCopy(uint32_t serving, uint32_t wanted) {
  return serving <= 1 && wanted > 1;
}

// How many active members the group needs for writes.
uint32_t MinActiveOf(const ClusterShape& shape, const v1::PlacementGroup& group);

// Returns the class of the group's pool, which is empty if any disk will do.
std::string_view ClassOf(const ClusterShape& shape, const v1::PlacementGroup& group);
// A member on another class is *misplaced*. It counts as a copy until it has been replaced.
inline bool IsOfClass(const PlacementTarget& target, std::string_view pool_class) {
  return ClassAdmits(pool_class, target.disk_class);
}

// Returns the disks of that class that are neither gone nor drained.
std::vector<const PlacementTarget*> ListDisksInService(const ClusterShape& shape,
                                                       std::string_view disk_class);

// The server has room, and no operator keeps new groups from it.
bool IsOpenForGroups(const PlacementTarget& target, const MovePolicy& policy);
// May the server take one more group?
bool MayTakeGroups(const PlacementTarget& target, const MovePolicy& policy);

}  // namespace cairn
