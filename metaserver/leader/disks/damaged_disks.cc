#include "metaserver/leader/disks/damaged_disks.h"

#include <algorithm>
#include <cstdint>
#include <map>

namespace cairn {
namespace {

bool HasDamagedCopy(const v1::PlacementGroup& group, const v1::ServerRecord& disk) {
  if (group.lost()) return false;
  const auto is_damaged = [&](const v1::Member& member) {
    // A member that is not active has no incarnation.
    return member.server() == disk.id() && member.incarnation() < disk.damage().incarnation();
  };
  return std::ranges::any_of(group.members(), is_damaged) ||
         std::ranges::any_of(group.activated(), is_damaged);
}

}  // namespace

std::vector<v1::Command> PlanDamagedSources(const std::vector<v1::PlacementGroup>& updates,
                                            const ServerViews& views) {
  std::map<uint32_t, uint32_t> groups_by_disk;
  for (const v1::PlacementGroup& group : updates) {
    const v1::Member* source = PrimaryOf(group);
    if (source == nullptr || group.power_lost_epoch() != group.epoch()) continue;
    for (const v1::Member& before : group.activated()) {
      if (before.server() != source->server()) continue;
      if (IsDamaged(before, views(ServerId(before.server())))) ++groups_by_disk[before.server()];
    }
  }
  std::vector<v1::Command> commands;
  for (const auto& [disk, groups] : groups_by_disk) {
    auto& note = *commands.emplace_back().mutable_note_fault()->mutable_damaged_source();
    note.set_server(disk);
    note.set_groups(groups);
  }
  return commands;
}

std::vector<v1::Command> PlanDamageEnds(const MapSnapshot& map) {
  std::vector<v1::Command> commands;
  for (const auto& entry : map.servers) {
    const v1::ServerRecord& disk = entry.second;
    if (!disk.has_damage()) continue;
    const v1::DiskDamage& damage = disk.damage();
    if (damage.only_copy_groups() > 0 && disk.scrub_order() <= damage.scrub_order()) continue;
    const auto waits = [&](PgId id) { return HasDamagedCopy(map.groups.at(id), disk); };
    if (std::ranges::any_of(map.GroupsOfDisk(entry.first), waits)) continue;
    auto& note = *commands.emplace_back().mutable_note_fault()->mutable_damage_ended();
    note.set_server(disk.id());
    note.set_incarnation(damage.incarnation());
  }
  return commands;
}

}  // namespace cairn
