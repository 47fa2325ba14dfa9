#include "metaserver/trash/full_disks.h"

#include <algorithm>
#include <map>
#include <vector>

#include "metaserver/map/cluster_shape.h"
#include "metaserver/placement/failure_domains.h"
#include "namespace/pools.h"

namespace cairn {
namespace {

// Repairs need the first of these shares of the room, and writes the second of a disk.
constexpr double kPercentForRepairs = 15;
constexpr double kPercentForWrites = 1;
constexpr double kPercentOfLowSpace = 25;

// It asks for one percent more, so that not every write begins another round.
double BytesToFree(double available, double percent, double whole) {
  return available < whole * percent / 100 ? whole * (percent + 1) / 100 - available : 0;
}

using BytesByDisk = std::map<ServerId, uint64_t>;

// A disk that catches up copies new chunks while it still has those that were deleted during its
// absence. Returns what each such disk stores beyond the size of its groups.
BytesByDisk FindStaleBytes(const MapSnapshot& map, const ServerRegistry& registry) {
  BytesByDisk stale;
  for (const auto& [id, group] : map.groups) {
    for (const v1::Member& member : group.members()) {
      if (member.state() == v1::MEMBER_SYNCING) stale.emplace(member.server(), 0);
    }
  }
  if (stale.empty()) return stale;
  const GroupSizes sizes = LookAtShape(map, registry, WallTime()).sizes;
  for (auto& [disk, bytes] : stale) {
    uint64_t left = 0;
    registry.ReadCounters(disk, [&](const auto& told) { left = told.stored_bytes.value_or(0); });
    for (const PgId group : map.GroupsOfDisk(disk)) {
      const auto size = sizes.find(group);
      if (size != sizes.end()) left -= std::min(left, size->second.bytes);
    }
    bytes = left;
  }
  return stale;
}

SpaceShortage ShortageOf(const std::vector<PlacementTarget>& disks, const MapSnapshot& map,
                         const ServerRegistry& registry) {
  std::vector<DiskRoom> rooms;
  std::vector<DiskRoom> free_rooms;
  double of_fullest = 0;
  for (const PlacementTarget& disk : disks) {
    const auto available = static_cast<double>(disk.available_bytes);
    // Holes and linked chunks count as stored, so the sum may exceed the disk.
    const double room = available + static_cast<double>(disk.stored_bytes.value_or(0));
    rooms.push_back({&disk, std::min(room, static_cast<double>(disk.total_bytes))});
    free_rooms.push_back({&disk, available});
    if (registry.HasRoomElsewhere(disk.id)) continue;
    of_fullest = std::max(of_fullest, BytesToFree(available, kPercentForWrites,
                                                  static_cast<double>(disk.total_bytes)));
  }
  const v1::Pool* pool = map.FindPool(kDefaultPool);
  const uint32_t copies = pool == nullptr ? 1 : std::max(pool->copies(), 1u);
  const double free_bytes = FailureDomains(free_rooms).RoomForFiles(copies);
  const double whole = FailureDomains(rooms).RoomForFiles(copies);
  // The chunks of a file lie on any disk, so all have to free as much as the fullest one.
  const double urgent = of_fullest * static_cast<double>(disks.size());
  const double bytes =
      std::max(BytesToFree(free_bytes, kPercentForRepairs, whole) * copies, urgent);
  return {static_cast<uint64_t>(std::min(bytes, 1.8e19)),
          static_cast<uint64_t>(std::min(urgent, 1.8e19)),
          bytes > 0 || BytesToFree(free_bytes, kPercentOfLowSpace, whole) > 0};
}

}  // namespace

SpaceShortage FindShortage(const MapSnapshot& map, const ServerRegistry& registry) {
  std::vector<PlacementTarget> disks;
  for (const auto& [id, record] : map.servers) {
    PlacementTarget disk = LookAtTarget(map, registry, record, WallTime());
    if (disk.view.presence != ServerView::Presence::kAlive || disk.draining) continue;
    disks.push_back(std::move(disk));
  }
  const SpaceShortage now = ShortageOf(disks, map, registry);
  if (now.excess_bytes == 0) return now;
  BytesByDisk stale = FindStaleBytes(map, registry);
  for (PlacementTarget& disk : disks) {
    const uint64_t stored = disk.stored_bytes.value_or(0);
    const uint64_t leaving = std::min(stored, stale[disk.id]);
    disk.stored_bytes = stored - leaving;
    disk.available_bytes += leaving + std::min(disk.reclaimable_bytes, disk.total_bytes);
  }
  SpaceShortage lasting = ShortageOf(disks, map, registry);
  lasting.transient_bytes = now.urgent_bytes - std::min(now.urgent_bytes, lasting.urgent_bytes);
  return lasting;
}

}  // namespace cairn
