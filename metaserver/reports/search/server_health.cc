#include "metaserver/reports/search/server_health.h"

#include <utility>

#include "metaserver/placement/coded_sets.h"

namespace cairn {

const ServerHealth& HealthOf(const ServersHealth& servers, ServerId server) {
  static const ServerHealth kUnknown{};
  const auto found = servers.find(server);
  return found == servers.end() ? kUnknown : found->second;
}

ServersHealth LookAtServers(const MapSnapshot& map, const ServerRegistry& registry) {
  ServersHealth servers;
  for (const auto& [id, record] : map.servers) {
    ServerHealth health{registry.View(record), registry.Silence(id), registry.Counters(id),
                        registry.RefusalOf(id), registry.SlowFindingOf(id)};
    // After a start the monitor is patient (rule M8); who looks wants to know who is there.
    if (health.silence > timing::kMemberRemoved) health.view.presence = ServerView::Presence::kGone;
    servers.Put(id, std::move(health));
  }
  return servers;
}

GroupRedundancy JudgeGroup(const MapSnapshot& map, const v1::PlacementGroup& group,
                           const ServersHealth& servers) {
  const v1::Pool* pool = map.FindPool(PoolId(group.pool()));
  GroupRedundancy state;
  state.wanted = pool == nullptr ? 0 : EquivalentCopiesOf(*pool);
  if (group.holds_parts()) {
    const ServerViews views = [&](ServerId server) { return HealthOf(servers, server).view; };
    state.serving = state.wanted;
    if (FindPartHolder(group, views) != nullptr) return state;
    state.serving = static_cast<uint32_t>(
        std::max(CountSpareParts(map.pools, map.groups, group, views) + 1, 0));
  } else {
    for (const v1::Member& member : group.members()) {
      if (MayServe(member, HealthOf(servers, ServerId(member.server())).view)) ++state.serving;
    }
  }
  if (state.serving < state.wanted) state.condition = GroupCondition::kReduced;
  if (state.serving == 0) state.condition = GroupCondition::kUnavailable;
  return state;
}

}  // namespace cairn
