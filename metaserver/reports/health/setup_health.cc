#include "metaserver/reports/health/setup_health.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <string>

#include "common/clock_skew.h"
#include "health/item.h"
#include "metaserver/leader/disks/cluster_shape.h"
#include "metaserver/leader/disks/repair_state.h"
#include "metaserver/placement/chunkserver_of.h"
#include "metaserver/placement/coded_sets.h"
#include "metaserver/placement/explain_wait.h"
#include "metaserver/placement/fault_tolerance.h"
#include "metaserver/placement/pool_progress.h"
#include "metaserver/runtime/chunkserver_disks.h"

namespace cairn {
namespace {

// One disk that is up for each chunkserver that has one, by chunkserver.
using LiveProcesses = std::map<ServerId, const v1::ServerRecord*>;

LiveProcesses FindLiveProcesses(const MapSnapshot& map, const ServersHealth& servers) {
  LiveProcesses live;
  for (const auto& [id, health] : servers) {
    const v1::ServerRecord* record = map.FindServer(id);
    if (record == nullptr || health.view.presence != ServerView::Presence::kAlive) continue;
    live.emplace(ChunkserverOf(*record), record);
  }
  return live;
}

// Processes of one machine share its boot id and cannot share a port.
void DiagnoseHostNames(const LiveProcesses& live, std::vector<v1::HealthItem>& items) {
  std::map<std::string, std::vector<const v1::ServerRecord*>> by_host;
  for (const auto& [chunkserver, record] : live) {
    if (record->frames().host().empty()) continue;
    std::vector<const v1::ServerRecord*>& others = by_host[record->frames().host()];
    for (const v1::ServerRecord* other : others) {
      const bool same_port = other->frames().port() == record->frames().port();
      if (!same_port && other->frames().boot_id() == record->frames().boot_id()) continue;
      items.push_back(MakeHealthItem(
          HealthCode::kHostClash, fmt::format("chunkserver {}", chunkserver),
          fmt::format("host name {} is also used by chunkserver {} on another machine: give each "
                      "its own 'host' in chunkserver.toml and restart it",
                      record->frames().host(), ChunkserverOf(*other))));
      break;
    }
    others.push_back(record);
  }
}

void DiagnoseChunkserverClocks(const LiveProcesses& live, const ServersHealth& servers,
                               std::vector<v1::HealthItem>& items) {
  for (const auto& [chunkserver, record] : live) {
    const int64_t ahead = servers.at(ServerId(record->id())).counters.clock_ahead_seconds;
    if (!IsClockSkewed(ahead)) continue;
    items.push_back(MakeHealthItem(HealthCode::kClockSkew,
                                   fmt::format("chunkserver {}", chunkserver),
                                   fmt::format("on {}: {}", record->host(), ClockSkewText(ahead))));
  }
}

// A server that is quiet for a moment still counts, so that a late heartbeat raises no alarm.
bool HasRoomForCopies(const ClusterShape& shape, const v1::PlacementGroup& group, uint32_t wanted) {
  uint32_t places = 0;
  const PartSpread spread(shape);
  for (const auto& [id, target] : shape.targets) {
    if (target.draining || target.view.presence == ServerView::Presence::kGone) continue;
    const bool is_member = FindMember(group, id) != nullptr;
    if (!is_member && !IsOfClass(target, ClassOf(shape, group))) continue;
    if (!is_member && !spread.MayHold(group, target)) continue;
    const bool quiet = target.view.presence == ServerView::Presence::kQuiet;
    if (quiet || is_member || MayTakeGroups(target, MovePolicy())) ++places;
    if (places >= wanted) break;
  }
  return places >= wanted;
}

void DiagnoseDrains(const MapSnapshot& map, const ClusterShape& shape,
                    std::vector<v1::HealthItem>& items) {
  const ChunkserverDisks disks(map);
  for (const auto& [server, target] : shape.targets) {
    if (!target.draining) continue;
    int stuck = 0;
    std::string reason;
    for (const PgId id : map.GroupsOfDisk(server)) {
      const v1::PlacementGroup& group = map.groups.at(id);
      if (group.lost() || FindMember(group, server) == nullptr) continue;
      if (HasRoomForCopies(shape, group, map.CopiesOf(group))) continue;
      ++stuck;
      if (reason.empty()) reason = ExplainWait(shape, group, PolicyOf(map));
    }
    if (stuck == 0) continue;
    items.push_back(MakeHealthItem(
        HealthCode::kDrainStuck, disks.NameOf(server),
        fmt::format(
            "{} placement groups have no destination{}{}; add a chunkserver, or undrain this one",
            stuck, reason.empty() ? "" : ": ", reason)));
  }
}

void DiagnoseClasses(const MapSnapshot& map, const ClusterShape& shape,
                     std::vector<v1::HealthItem>& items) {
  const auto has_class = [](const auto& entry) { return entry.second.has_disk_class(); };
  if (std::ranges::none_of(map.pools, has_class)) return;
  for (const v1::PoolProgress& progress : MeasurePools(shape, PolicyOf(map))) {
    const v1::Pool& pool = map.pools.at(PoolId(progress.pool()));
    if (!pool.has_disk_class() || progress.stuck_groups() == 0) continue;
    items.push_back(MakeHealthItem(HealthCode::kLayoutStuck, fmt::format("pool {}", pool.id()),
                                   fmt::format("{} cannot get all copies onto {} disks: {}",
                                               GroupsText(progress.stuck_groups()),
                                               pool.disk_class(), progress.stuck_reason())));
  }
}

}  // namespace

void DiagnoseSetup(const MapSnapshot& map, const ServersHealth& servers, const ClusterShape& shape,
                   std::vector<v1::HealthItem>& items) {
  if (map.restoring) {
    items.push_back(MakeHealthItem(
        HealthCode::kRestorePending, "backup of cluster " + map.restore.source_cluster(),
        map.restore.phase() == v1::RestoreState::LOADING
            ? "it is not fully loaded; if 'cairn meta backup restore' has exited, run it again"
            : "requests are blocked until you run 'cairn meta backup confirm'"));
  }
  const LiveProcesses live = FindLiveProcesses(map, servers);
  DiagnoseHostNames(live, items);
  DiagnoseChunkserverClocks(live, servers, items);
  if (!map.restoring) DiagnoseDrains(map, shape, items);
  if (!map.restoring) DiagnoseClasses(map, shape, items);
}

void DiagnoseCodedPools(const ClusterShape& shape, std::vector<v1::HealthItem>& items) {
  const auto is_coded = [](const auto& entry) {
    return entry.second.has_code() && entry.second.group_count() > 0 && !entry.second.is_removed();
  };
  if (std::ranges::none_of(*shape.pools, is_coded)) return;
  const auto is_down = [](const v1::HealthItem& item) {
    return item.code() == HealthCodeName(HealthCode::kChunkserverDown) ||
           item.code() == HealthCodeName(HealthCode::kDiskDown);
  };
  const auto is_degraded = [](const v1::HealthItem& item) {
    return item.code() == HealthCodeName(HealthCode::kUnderReplicated);
  };
  const auto is_alive = [](const auto& entry) {
    return entry.second.view.answers() && !entry.second.in_maintenance && !entry.second.draining;
  };
  const auto tolerances = MeasureTolerances(shape);
  for (const auto& entry : *shape.pools | std::views::filter(is_coded)) {
    const auto& [id, pool] = entry;
    const std::optional<v1::FaultTolerance>& left = tolerances.at(id);
    if (!left) continue;
    const std::string text =
        fmt::format("pool {} ({}) survives the further loss of {} host{} or {} disk{}", id,
                    CodeName(pool.code()), left->hosts(), left->hosts() == 1 ? "" : "s",
                    left->disks(), left->disks() == 1 ? "" : "s");
    if (const auto down = std::ranges::find_if(items, is_down); down != items.end()) {
      down->mutable_text()->append("; " + text);
    } else if (const Status fits = CheckDisksForCode(shape, pool);
               !fits.ok() && std::ranges::all_of(shape.targets, is_alive)) {
      items.push_back(MakeHealthItem(HealthCode::kLayoutStuck, fmt::format("pool {}", id),
                                     fmt::format("{}; {}", fits.message(), text)));
    } else if (std::ranges::none_of(items, is_degraded) && IsBelowPlan(shape, pool, *left)) {
      items.push_back(MakeHealthItem(
          HealthCode::kUnderReplicated, fmt::format("pool {}", id),
          fmt::format("parts of some chunks share a disk or host until they have moved; {}",
                      text)));
    }
  }
}

}  // namespace cairn
