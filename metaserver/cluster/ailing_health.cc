#include "metaserver/cluster/ailing_health.h"

#include <algorithm>
#include <chrono>
#include <string>

#include "health/item.h"
#include "metaserver/cluster/chunkserver_disks.h"

namespace cairn {
namespace {

int64_t SecondsUp(Duration time) {
  return std::chrono::ceil<std::chrono::seconds>(time).count();
}

v1::HealthItem HungItem(const std::string& name, const std::string& host,
                        const ServerHealth& health) {
  return MakeHealthItem(
      HealthCode::kDiskHung, name,
      fmt::format("on {}: its disk has not answered for {} s, and is used only where no other "
                  "can take its place",
                  host, health.counters.hung_ms / 1000));
}

v1::HealthItem FlappingItem(const std::string& name, const std::string& host, Duration probation) {
  return MakeHealthItem(
      HealthCode::kServerFlapping, name,
      fmt::format("on {}: it keeps leaving, and is used only where no other can take its place "
                  "until it has stayed for {} s more",
                  host, SecondsUp(probation)));
}

// A chunkserver is named as a whole if all its disks are on probation.
void DiagnoseFlapping(const MapSnapshot& map, const ServersHealth& servers,
                      const ChunkserverDisks& disks, std::vector<v1::HealthItem>& items) {
  const auto probation_of = [&](ServerId disk) {
    const auto found = servers.find(disk);
    return found == servers.end() ? Duration::zero() : found->second.view.probation;
  };
  const auto flaps = [&](ServerId disk) { return probation_of(disk) > Duration::zero(); };
  for (const auto& [chunkserver, members] : disks.all()) {
    const std::string& host = map.servers.at(members.front()).host();
    if (std::ranges::all_of(members, flaps)) {
      const Duration longest = probation_of(std::ranges::max(members, {}, probation_of));
      items.push_back(FlappingItem(fmt::format("chunkserver {}", chunkserver), host, longest));
      continue;
    }
    for (const ServerId disk : members) {
      if (flaps(disk)) items.push_back(FlappingItem(disks.NameOf(disk), host, probation_of(disk)));
    }
  }
}

}  // namespace

void DiagnoseAiling(const MapSnapshot& map, const ServersHealth& servers,
                    std::vector<v1::HealthItem>& items) {
  const ChunkserverDisks disks(map);
  for (const auto& [disk, record] : map.servers) {
    const auto found = servers.find(disk);
    if (found == servers.end() || !found->second.view.hung) continue;
    items.push_back(HungItem(disks.NameOf(disk), record.host(), found->second));
  }
  DiagnoseFlapping(map, servers, disks, items);
}

}  // namespace cairn
