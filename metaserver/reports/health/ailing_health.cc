#include "metaserver/reports/health/ailing_health.h"

#include <algorithm>
#include <chrono>
#include <string>

#include "common/units.h"
#include "health/item.h"
#include "metaserver/leader/disks/repair_state.h"
#include "metaserver/runtime/chunkserver_disks.h"

namespace cairn {
namespace {

int64_t SecondsUp(Duration time) {
  return std::chrono::ceil<std::chrono::seconds>(time).count();
}

v1::HealthItem HungItem(const std::string& name, const std::string& host,
                        const ServerHealth& health) {
  return MakeHealthItem(HealthCode::kDiskHung, name,
                        fmt::format("on {}: the disk has been unresponsive for {}, and is bypassed "
                                    "wherever another can replace it",
                                    host, DurationInWords(health.counters.hung_ms / 1000)));
}

v1::HealthItem FlappingItem(const std::string& name, const std::string& host, Duration probation) {
  return MakeHealthItem(
      HealthCode::kServerFlapping, name,
      fmt::format("on {}: disconnects repeatedly, and is bypassed where possible until it has been "
                  "online for another {}",
                  host, DurationInWords(static_cast<uint64_t>(SecondsUp(probation)))));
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

std::string SlowWritesText(const MapSnapshot& map, const std::vector<ServerId>& slow) {
  int passed_by = 0;
  int active = 0;
  for (const auto& [id, group] : map.groups) {
    for (const v1::Member& member : group.members()) {
      if (std::ranges::count(slow, ServerId(member.server())) == 0) continue;
      passed_by += member.passed_by() ? 1 : 0;
      active += member.state() == v1::MEMBER_ACTIVE ? 1 : 0;
    }
  }
  if (active == 0) return "writes do not wait for it";
  const std::string waiting = fmt::format(
      "writes still wait for it in {}, because no other replica or replacement disk is available",
      GroupsText(active));
  return passed_by == 0 ? waiting : fmt::format("{}, and bypass it in {}", waiting, passed_by);
}

// A chunkserver is named as a whole if its link is slow.
void DiagnoseSlow(const MapSnapshot& map, const ServersHealth& servers,
                  const ChunkserverDisks& disks, std::vector<v1::HealthItem>& items) {
  const auto add = [&](const std::string& name, const v1::SlowFinding& finding,
                       const std::vector<ServerId>& slow) {
    items.push_back(
        MakeHealthItem(HealthCode::kServerSlow, name,
                       fmt::format("on {}: {}; {}", map.servers.at(slow.front()).host(),
                                   SlowFindingText(finding), SlowWritesText(map, slow))));
  };
  for (const auto& [chunkserver, members] : disks.all()) {
    std::vector<ServerId> behind_link;
    const v1::SlowFinding* link = nullptr;
    for (const ServerId disk : members) {
      const auto found = servers.find(disk);
      if (found == servers.end() || !found->second.slow) continue;
      if (found->second.view.presence == ServerView::Presence::kGone) continue;
      const v1::SlowFinding& finding = *found->second.slow;
      if (finding.measure() != v1::SPEED_LINK) {
        add(disks.NameOf(disk), finding, {disk});
        continue;
      }
      link = &finding;
      behind_link.push_back(disk);
    }
    if (link != nullptr) add(fmt::format("chunkserver {}", chunkserver), *link, behind_link);
  }
}

}  // namespace

std::string SlowFindingText(const v1::SlowFinding& finding) {
  if (finding.measure() == v1::SPEED_LINK) {
    return fmt::format("its link transfers {}/s, while its peers reach at least {}/s",
                       BytesText(finding.own()), BytesText(finding.peers()));
  }
  return fmt::format("its disk completes {} {} per second, while its peers reach at least {}",
                     finding.own(), finding.measure() == v1::SPEED_READS ? "reads" : "flushes",
                     finding.peers());
}

void DiagnoseAiling(const MapSnapshot& map, const ServersHealth& servers,
                    std::vector<v1::HealthItem>& items) {
  const ChunkserverDisks disks(map);
  for (const auto& [disk, record] : map.servers) {
    const auto found = servers.find(disk);
    if (found == servers.end() || !found->second.view.hung) continue;
    items.push_back(HungItem(disks.NameOf(disk), record.host(), found->second));
  }
  DiagnoseFlapping(map, servers, disks, items);
  DiagnoseSlow(map, servers, disks, items);
}

}  // namespace cairn
