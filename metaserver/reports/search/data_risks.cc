#include "metaserver/reports/search/data_risks.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "metaserver/leader/disks/repair_state.h"
#include "metaserver/placement/coded_sets.h"
#include "metaserver/placement/group_row.h"
#include "metaserver/placement/plan_loss.h"

namespace cairn {
namespace {

// A server that may still be starting is taken to be up.
ServerView HopefulView(const ServersHealth& servers, ServerId server) {
  const auto found = servers.find(server);
  if (found == servers.end()) return {};
  const ServerHealth& health = found->second;
  ServerView view = health.view;
  if (!health.counters.known && !health.refusal && health.silence < kTimeToComeUp) {
    view.presence = ServerView::Presence::kAlive;
  }
  return view;
}

GroupRisk RiskOfGroup(const MapSnapshot& map, const v1::PlacementGroup& group,
                      const ServersHealth& servers) {
  if (group.lost()) return {v1::RISK_GIVEN_UP, 0};
  const auto [condition, serving, wanted] = JudgeGroup(map, group, servers);
  if (condition == GroupCondition::kFull) return {v1::RISK_NONE, serving};
  if (condition == GroupCondition::kReduced) {
    return {IsLastCopy(serving, wanted) ? v1::RISK_LAST_COPY : v1::RISK_COPY_MISSING, serving};
  }
  return {IsNotUpYet(group, servers) ? v1::RISK_NOT_UP_YET : v1::RISK_UNREACHABLE, 0};
}

bool NamesAnyDisk(const v1::PlacementGroup& group, const std::set<ServerId>& disks) {
  const auto is_named = [&](const v1::Member& member) {
    return disks.contains(ServerId(member.server()));
  };
  return std::any_of(group.members().begin(), group.members().end(), is_named) ||
         std::any_of(group.activated().begin(), group.activated().end(), is_named);
}

bool IsServedWithout(const v1::PlacementGroup& group, const ServersHealth& servers,
                     const std::set<ServerId>& disks) {
  return std::any_of(group.members().begin(), group.members().end(), [&](const auto& member) {
    const auto other = servers.find(ServerId(member.server()));
    if (other == servers.end() || disks.contains(other->first)) return false;
    const ServerView& view = other->second.view;
    return view.presence == ServerView::Presence::kAlive && MayServe(member, view);
  });
}

bool IsKnownEmpty(const v1::PlacementGroup& group, const ServersHealth& servers) {
  const v1::Member* primary = PrimaryOf(group);
  const auto found = primary != nullptr ? servers.find(ServerId(primary->server())) : servers.end();
  if (!IsActivated(group) || found == servers.end()) return false;
  if (found->second.view.presence != ServerView::Presence::kAlive) return false;
  return std::ranges::any_of(found->second.counters.usage, [&](const v1::GroupUsage& usage) {
    return usage.group() == group.id() && usage.chunks() == 0;
  });
}

bool IsLostWithout(v1::PlacementGroup group, const std::set<ServerId>& disks) {
  for (const ServerId disk : disks) {
    if (std::optional<LossPlan> plan = PlanLoss(group, disk)) group = std::move(plan->next);
  }
  return group.lost();
}

// Returns the risk to the parts of the group's set.
v1::Risk RiskToSetWithout(const MapSnapshot& map, const v1::PlacementGroup& group,
                          const ServersHealth& servers, const std::set<ServerId>& disks) {
  uint32_t served = 0;
  uint32_t kept = 0;
  for (const v1::PlacementGroup* other : SiblingsOf(map.pools, map.groups, group)) {
    served += IsActivated(*other) && IsServedWithout(*other, servers, disks) ? 1 : 0;
    kept += other->activated().empty() || IsLostWithout(*other, disks) ? 0 : 1;
  }
  const uint32_t needed = map.pools.at(PoolId(group.pool())).code().data_parts();
  if (served >= needed) return v1::RISK_NONE;
  return kept < needed && IsLostWithout(group, disks) ? v1::RISK_WOULD_BE_LOST
                                                      : v1::RISK_MAY_BE_LOST;
}

// Returns, for example, "3 placement groups (1.5 GiB)". It is empty if no group is at that risk.
std::string GroupsAtRiskText(const DataRisks& risks, v1::Risk risk, const ClusterShape& shape) {
  uint32_t groups = 0;
  uint32_t sized = 0;
  uint64_t bytes = 0;
  for (const auto& [id, group] : risks.groups) {
    if (group.risk != risk) continue;
    ++groups;
    const auto size = shape.sizes.find(id);
    if (size == shape.sizes.end()) continue;
    ++sized;
    bytes += size->second.bytes;
  }
  if (groups == 0) return "";
  return fmt::format("{} ({})", GroupsText(groups),
                     sized == groups ? BytesText(bytes) : "size unknown");
}

}  // namespace

bool DataRisks::Covers(const DataRisks& other) const {
  const auto has_group = [&](const auto& entry) {
    const auto found = groups.find(entry.first);
    return found != groups.end() && found->second.risk == entry.second.risk;
  };
  return std::all_of(other.groups.begin(), other.groups.end(), has_group) &&
         std::includes(chunks.begin(), chunks.end(), other.chunks.begin(), other.chunks.end());
}

bool IsNotUpYet(const v1::PlacementGroup& group, const ServersHealth& servers) {
  const ServerViews views = [&](ServerId server) { return HopefulView(servers, server); };
  const auto may_serve = [&](const v1::Member& member) {
    return MayServe(member, views(ServerId(member.server())));
  };
  return std::any_of(group.members().begin(), group.members().end(), may_serve) ||
         PlanMembers(group, views).has_value();
}

DataRisks LookAtRisks(const MapSnapshot& map, const ServersHealth& servers, v1::Risk least) {
  DataRisks risks;
  for (const auto& [id, group] : map.groups) {
    if (group.is_retired()) continue;
    const GroupRisk risk = RiskOfGroup(map, group, servers);
    if (risk.risk != v1::RISK_NONE && risk.risk >= least) risks.groups[id] = risk;
  }
  for (const auto& [server, health] : servers) {
    for (const v1::LostChunk& chunk : health.counters.damaged) {
      risks.chunks[{InodeId(chunk.inode()), chunk.index()}] = v1::RISK_DAMAGED;
    }
  }
  return risks;
}

std::map<ChunkId, v1::Risk> FindDiverged(const ServersHealth& servers) {
  std::map<ChunkId, v1::Risk> chunks;
  for (const auto& [server, health] : servers) {
    for (const v1::LostChunk& chunk : health.counters.diverged) {
      chunks[{InodeId(chunk.inode()), chunk.index()}] = v1::RISK_DIVERGED;
    }
  }
  return chunks;
}

DataRisks LookAtRemoval(const MapSnapshot& map, const ServersHealth& servers,
                        const std::set<ServerId>& disks) {
  DataRisks risks;
  for (const auto& [id, group] : map.groups) {
    if (group.lost() || !NamesAnyDisk(group, disks)) continue;
    // Until its epoch is activated, the primary may still lack what only these disks hold.
    if (IsActivated(group) && IsServedWithout(group, servers, disks)) continue;
    v1::Risk risk = IsLostWithout(group, disks) ? v1::RISK_WOULD_BE_LOST : v1::RISK_MAY_BE_LOST;
    if (group.holds_parts()) risk = RiskToSetWithout(map, group, servers, disks);
    if (risk == v1::RISK_NONE) continue;
    risks.groups[id].is_empty = IsKnownEmpty(group, servers);
    risks.groups[id].risk = risk;
  }
  // One of the disks may have the only good copy of a block that is damaged elsewhere.
  for (const auto& [server, health] : servers) {
    if (disks.contains(server)) {
      // Or the only right version of a diverged block.
      for (const v1::LostChunk& chunk : health.counters.diverged) {
        risks.chunks[{InodeId(chunk.inode()), chunk.index()}] = v1::RISK_MAY_BE_LOST;
      }
      continue;
    }
    for (const v1::LostChunk& chunk : health.counters.damaged) {
      const v1::PlacementGroup* group = map.FindGroup(PgId(chunk.group()));
      if (group == nullptr || risks.groups.contains(PgId(chunk.group()))) continue;
      if (!NamesAnyDisk(*group, disks)) continue;
      risks.chunks[{InodeId(chunk.inode()), chunk.index()}] = v1::RISK_MAY_BE_LOST;
    }
  }
  return risks;
}

std::string DescribeRemoval(const MapSnapshot& map, const ServersHealth& servers,
                            const ClusterShape& shape, ServerId disk) {
  if (map.restoring) return "The effect of removing it is unknown until the restore is confirmed";
  const DataRisks risks = LookAtRemoval(map, servers, {disk});
  if (risks.empty()) {
    return fmt::format(
        "Removing it would lose nothing now; verify with 'cairn disk remove {} --dry-run'", disk);
  }
  const std::string lost = GroupsAtRiskText(risks, v1::RISK_WOULD_BE_LOST, shape);
  const std::string doubted = GroupsAtRiskText(risks, v1::RISK_MAY_BE_LOST, shape);
  std::vector<std::string> losses;
  if (!lost.empty()) losses.push_back("would lose " + lost);
  if (!doubted.empty())
    losses.push_back("may lose " + doubted + " whose other copies are unavailable");
  if (!risks.chunks.empty()) {
    losses.push_back(
        fmt::format("may lose {} chunks whose other copies are corrupt", risks.chunks.size()));
  }
  return fmt::format("Removing it {}: 'cairn disk remove {} --dry-run' lists the files",
                     absl::StrJoin(losses, ", and "), disk);
}

}  // namespace cairn
