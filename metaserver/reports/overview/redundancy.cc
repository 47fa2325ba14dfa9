#include "metaserver/reports/overview/redundancy.h"

#include <map>
#include <utility>
#include <vector>

namespace cairn {
namespace {

std::vector<ServerId> ServingDisks(const v1::PlacementGroup& group, const ServersHealth& servers) {
  std::vector<ServerId> disks;
  if (group.lost()) return disks;
  for (const v1::Member& member : group.members()) {
    const auto server = servers.find(ServerId(member.server()));
    if (server != servers.end() && MayServe(member, server->second.view)) {
      disks.push_back(server->first);
    }
  }
  return disks;
}

}  // namespace

void AddRedundancy(const MapSnapshot& map, const ServersHealth& servers, const ClusterShape& shape,
                   v1::Overview& overview) {
  std::map<std::pair<uint32_t, uint32_t>, v1::RedundancyCell> cells;
  std::map<ServerId, uint64_t> only_copies;
  for (const auto& [id, group] : map.groups) {
    if (group.is_retired()) continue;
    const std::vector<ServerId> disks = ServingDisks(group, servers);
    const GroupRedundancy state = JudgeGroup(map, group, servers);
    const uint32_t present = group.lost() ? 0 : state.serving;
    v1::RedundancyCell& cell = cells[{state.wanted, present}];
    cell.set_wanted(state.wanted);
    cell.set_present(present);
    cell.set_groups(cell.groups() + 1);
    const auto size = shape.sizes.find(id);
    if (size == shape.sizes.end()) continue;
    cell.set_chunks(cell.chunks() + size->second.chunks);
    cell.set_bytes(cell.bytes() + size->second.bytes);
    if (present == 1 && !group.holds_parts() && size->second.bytes > 0)
      only_copies[disks.front()] += size->second.bytes;
  }
  for (const auto& [copies, cell] : cells) *overview.add_redundancy() = cell;
  for (const auto& [disk, bytes] : only_copies) {
    v1::DiskRisk& risk = *overview.add_risks();
    risk.set_disk(disk.value);
    risk.set_only_copy_bytes(bytes);
  }
}

}  // namespace cairn
