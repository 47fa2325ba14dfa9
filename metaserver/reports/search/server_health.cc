#include "metaserver/reports/search/server_health.h"

#include <utility>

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

GroupCondition ConditionOf(const v1::PlacementGroup& group, uint32_t wanted,
                           const ServersHealth& servers, uint32_t* serving) {
  uint32_t count = 0;
  for (const v1::Member& member : group.members()) {
    if (MayServe(member, HealthOf(servers, ServerId(member.server())).view)) ++count;
  }
  if (serving != nullptr) *serving = count;
  if (count == 0) return GroupCondition::kUnavailable;
  return count >= wanted ? GroupCondition::kFull : GroupCondition::kReduced;
}

}  // namespace cairn
