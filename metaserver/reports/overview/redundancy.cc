#include "metaserver/reports/overview/redundancy.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "metaserver/placement/coded_sets.h"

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

// Parity is not counted, as further copies are not.
uint64_t DataBytesOf(const v1::Pool* pool, uint64_t stored_bytes) {
  if (pool == nullptr || !pool->has_code()) return stored_bytes;
  const CodeGeometry code = GeometryOf(pool->code());
  return stored_bytes / code.parts() * code.data_parts;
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
    uint32_t present = group.lost() ? 0 : state.serving;
    if (group.holds_parts()) {  // A part is as safe as its set.
      const int spare = CountSpareParts(map.pools, map.groups, group, ViewsOf(shape));
      present = static_cast<uint32_t>(std::max(spare + 1, 0));
    }
    v1::RedundancyCell& cell = cells[{state.wanted, present}];
    cell.set_wanted(state.wanted);
    cell.set_present(present);
    cell.set_groups(cell.groups() + 1);
    const auto size = shape.sizes.find(id);
    if (size == shape.sizes.end()) continue;
    cell.set_chunks(cell.chunks() + size->second.chunks);
    cell.set_bytes(cell.bytes() +
                   DataBytesOf(map.FindPool(PoolId(group.pool())), size->second.bytes));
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
