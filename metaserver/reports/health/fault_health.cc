#include "metaserver/reports/health/fault_health.h"

#include <string>

#include "health/item.h"
#include "metaserver/leader/disks/stamp_check.h"
#include "metaserver/runtime/chunkserver_disks.h"

namespace cairn {
namespace {

v1::HealthItem DamageItem(const v1::ServerRecord& record, const std::string& name) {
  const v1::DiskDamage& damage = record.damage();
  if (damage.only_copy_groups() == 0) {
    return MakeHealthItem(HealthCode::kDiskDamaged, name,
                          fmt::format("on {}: {}. It is being resynchronized from the other "
                                      "replicas; keep their servers online",
                                      record.host(), damage.cause()));
  }
  return AsError(MakeHealthItem(
      HealthCode::kDiskDamaged, name,
      fmt::format("on {}: {}. {} placement groups had no other copy and may have lost synced data. "
                  "'cairn fsck' lists files with missing chunks; check other recent files too. "
                  "'cairn scrub start --server {}' verifies the rest and clears this error",
                  record.host(), damage.cause(), damage.only_copy_groups(), record.id())));
}

v1::HealthItem OlderCopyItem(const MapSnapshot& map, ServerId server, const Refusal& refusal,
                             const std::string& name) {
  return MakeHealthItem(
      HealthCode::kDiskOutdated, name,
      fmt::format("its directory on {} is an older copy and stays offline. It is resynchronized "
                  "once all its placement groups are served by other replicas; {} are not. If they "
                  "have no other replica, restore the newer directory, or accept the older data "
                  "with 'cairn meta backup save' and a restore",
                  refusal.where, CountGroupsThatNeed(map, server)));
}

v1::HealthItem CloneItem(const v1::ServerRecord& record, const Refusal& refusal,
                         const std::string& name) {
  return MakeHealthItem(
      HealthCode::kDiskCloned, name,
      fmt::format("the disk last joined from {}, and an older copy of its directory on {} is "
                  "refused. Stop the chunkserver of the copy, or give it a new directory. Keep "
                  "the copy if the disk itself is lost: it may hold the last copy of some data",
                  PlaceOf(record.frames()), refusal.where));
}

v1::HealthItem UnmountedItem(const v1::ServerRecord& record, const std::string& name) {
  return MakeHealthItem(HealthCode::kDiskNotMounted, name,
                        fmt::format("on {}: its directory is empty and on a different file system, "
                                    "so it is not used. Mount the disk. If it is permanently lost, "
                                    "'cairn disk remove {} --dry-run' shows the affected data",
                                    record.host(), record.id()));
}

}  // namespace

std::optional<v1::HealthItem> DiagnoseOutdatedMetadata(const MapSnapshot& map,
                                                       const ServersHealth& servers) {
  std::string disk = map.newer_disk;
  for (const auto& [server, health] : servers) {
    if (disk.empty() && health.refusal && health.refusal->kind == Refusal::Kind::kNewer) {
      disk = fmt::format("disk {} on {}", server, health.refusal->where);
    }
  }
  if (disk.empty()) return std::nullopt;
  return MakeHealthItem(HealthCode::kMetaOutdated, "metaservers", OutdatedMetadataText(disk));
}

void DiagnoseDiskFaults(const MapSnapshot& map, const ServersHealth& servers,
                        std::vector<v1::HealthItem>& items) {
  const ChunkserverDisks disks(map);
  for (const auto& [server, record] : map.servers) {
    if (record.has_damage()) items.push_back(DamageItem(record, disks.NameOf(server)));
    const auto health = servers.find(server);
    if (health == servers.end()) continue;
    const std::optional<Refusal>& refusal = health->second.refusal;
    if (!refusal) continue;
    const std::string name = disks.NameOf(server);
    if (refusal->kind == Refusal::Kind::kOlderCopy) {
      items.push_back(OlderCopyItem(map, server, *refusal, name));
    } else if (refusal->kind == Refusal::Kind::kClone) {
      items.push_back(CloneItem(record, *refusal, name));
    } else if (refusal->kind == Refusal::Kind::kPaused) {
      items.push_back(MakeHealthItem(HealthCode::kDiskPaused, name,
                                     fmt::format("on {}: {}", refusal->where, refusal->cause)));
    } else if (refusal->kind == Refusal::Kind::kUnmounted) {
      items.push_back(UnmountedItem(record, name));
    }
  }
}

}  // namespace cairn
