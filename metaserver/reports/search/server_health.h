// The state of all disks at one moment, and how many copies each group has on them.
#pragma once

#include <optional>

#include "metaserver/leader/disks/server_registry.h"
#include "metaserver/placement/plan_members.h"
#include "metaserver/runtime/map_cache.h"

namespace cairn {

struct ServerHealth {
  ServerView view;
  Duration silence{0};
  ServerCounters counters;
  std::optional<Refusal> refusal{};
  std::optional<v1::SlowFinding> slow{};
};
using ServersHealth = IdTable<ServerId, ServerHealth>;

ServersHealth LookAtServers(const MapSnapshot& map, const ServerRegistry& registry);
const ServerHealth& HealthOf(const ServersHealth& servers, ServerId server);

// How many copies of its data a group has that may serve now, of those its pool wants.
enum class GroupCondition {
  kFull,         // all of them; one that moves has another member besides
  kReduced,      // some
  kUnavailable,  // none: its data cannot be reached now
};
// A set of parts stands for one copy more than it can lose. So a group of parts that does not serve
// is only reduced while its set can be decoded.
struct GroupRedundancy {
  GroupCondition condition = GroupCondition::kFull;
  uint32_t serving = 0;
  uint32_t wanted = 0;
};
GroupRedundancy JudgeGroup(const MapSnapshot& map, const v1::PlacementGroup& group,
                           const ServersHealth& servers);

inline uint32_t EquivalentCopiesOf(const v1::Pool& pool) {
  return pool.has_code() ? pool.code().parity_parts() + 1 : pool.copies();
}

}  // namespace cairn
