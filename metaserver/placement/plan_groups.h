// Which servers hold the copies of a new pool's placement groups. Pure and deterministic.
#pragma once

#include <algorithm>
#include <span>
#include <string>
#include <vector>

#include "cairn/v1/common.pb.h"
#include "common/code_geometry.h"
#include "common/ids.h"
#include "common/status.h"

namespace cairn {

// Each target is a member of about this many groups of a pool.
inline constexpr uint32_t kGroupsPerTarget = 64;
// This bounds the leader's memory. A disk of a very large cluster is in fewer groups.
inline constexpr uint32_t kMostGroupsOfGeneration = 1u << 17;

// New groups go to a disk in proportion to its room, and fewer once that is 90 % used.
inline double WeightForNewGroups(double room_bytes, double available_bytes) {
  return std::max(1.0, std::min(room_bytes, 10 * available_bytes));
}

struct PlacementServer {
  ServerId id;
  std::string host;
  std::string rack;
  Incarnation incarnation{0};
  std::string boot_id;
  double weight = 0;         // 0: not known, counts as average
  ServerId chunkserver{0};   // the process it is a disk of; 0: its own
};

// How many groups a pool gets over so many targets.
constexpr uint32_t GroupCountFor(uint32_t copies, uint32_t targets) {
  return std::min((kGroupsPerTarget * targets + copies - 1) / copies, kMostGroupsOfGeneration);
}

// The cluster has grown so much since the pool's groups were made that new files shall be spread
// over more of them. Those that are there move between targets, but never become more.
inline bool IsOutgrown(const v1::Pool& pool, uint32_t targets) {
  return pool.group_count() > 0 && pool.copies() > 0 &&
         GroupCountFor(pool.copies(), targets) >= 2 * pool.group_count();
}

// Returns the members of one group after another, the primary first. They are on distinct servers,
// and on distinct processes, hosts and racks when there are enough of them. Memberships and
// primaries are spread by weight. kUnavailable says how many servers are missing.
Result<std::vector<const PlacementServer*>> PlanGroupMembers(
    PoolId pool, uint32_t copies, std::span<const PlacementServer> servers);

// The same for a coded pool, whose groups have one member each and form sets (rule E6).
Result<std::vector<const PlacementServer*>> PlanSetMembers(
    CodeGeometry code, std::span<const PlacementServer> servers);

// The same as rows. All members are active, for an empty group has nothing to copy. Ids and epochs
// are left to the one who commits them.
Result<std::vector<v1::PlacementGroup>> PlanGroups(PoolId pool, uint32_t copies,
                                                   std::span<const PlacementServer> servers);

}  // namespace cairn
