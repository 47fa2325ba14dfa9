#include "metaserver/leader/trash/full_disks.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "metaserver/leader/disks/cluster_shape.h"
#include "metaserver/placement/explain_wait.h"
#include "metaserver/placement/failure_domains.h"
#include "metaserver/placement/group_row.h"
#include "namespace/pools.h"

namespace cairn {
namespace {

// Repairs need the first of these shares of the room, and writes the second of a disk.
constexpr double kPercentForRepairs = 15;
constexpr double kPercentForWrites = 1;
constexpr double kPercentOfLowSpace = 25;
constexpr double kPercentAboveNearFull = 6;
constexpr Duration kRebootTime = std::chrono::minutes(10);

// It asks for one percent more, so that not every write begins another round.
double BytesToFree(double available, double percent, double whole) {
  return available < whole * percent / 100 ? whole * (percent + 1) / 100 - available : 0;
}

// A disk that catches up copies new chunks while it still has those that were deleted during its
// absence. Returns what such a disk stores beyond the size of its groups.
uint64_t StaleBytesOf(const PlacementTarget& disk, const MapSnapshot& map,
                      const GroupSizes& sizes) {
  uint64_t left = disk.stored_bytes.value_or(0);
  bool catches_up = false;
  for (const PgId group : map.GroupsOfDisk(disk.id)) {
    const v1::Member* member = FindMember(map.groups.at(group), disk.id);
    if (member == nullptr) continue;
    catches_up |= member->state() == v1::MEMBER_SYNCING;
    const auto size = sizes.find(group);
    if (size != sizes.end()) left -= std::min(left, size->second.bytes);
  }
  return catches_up ? left : 0;
}

// Returns the size of all copies that the groups should have.
double WantedBytes(const MapSnapshot& map, const GroupSizes& sizes) {
  double bytes = 0;
  for (const auto& [id, size] : sizes) {
    const v1::PlacementGroup* group = map.FindGroup(id);
    const v1::Pool* pool = group == nullptr ? nullptr : map.FindPool(PoolId(group->pool()));
    if (pool != nullptr) bytes += static_cast<double>(size.bytes) * pool->copies();
  }
  return bytes;
}

bool MayBeOneReboot(const std::vector<PlacementTarget>& absent) {
  return !absent.empty() && std::ranges::all_of(absent, [&](const PlacementTarget& disk) {
    return disk.host == absent.front().host && disk.silence < kRebootTime && !disk.draining;
  });
}

// A member that only catches up needs no further space, and with too few disks none would help.
bool NeedsRepairs(const ClusterShape& shape, size_t usable_disks) {
  const auto stays = [&](const v1::Member& member) {
    const PlacementTarget* disk = shape.targets.Find(ServerId(member.server()));
    return disk != nullptr && disk->view.presence != ServerView::Presence::kGone && !disk->draining;
  };
  return std::ranges::any_of(*shape.groups, [&](const auto& each) {
    const GroupCopies copies = CountCopies(shape, each.second);
    const size_t possible = std::min<size_t>(copies.wanted, usable_disks);
    return copies.is_readable() &&
           std::cmp_less(std::ranges::count_if(each.second.members(), stays), possible);
  });
}

// Returns the most copies of a pool, for each class that restricts one to some of the disks.
std::map<std::string, uint32_t> FindClassesInUse(const MapSnapshot& map) {
  std::map<std::string, uint32_t> classes;
  for (const auto& [id, pool] : map.pools) {
    const auto is_other = [&disk_class = pool.disk_class()](const auto& entry) {
      return entry.second.disk_class() != disk_class;
    };
    if (!pool.has_disk_class() || pool.is_removed() || std::ranges::none_of(map.servers, is_other))
      continue;
    classes[pool.disk_class()] = std::max(classes[pool.disk_class()], pool.copies());
  }
  return classes;
}

// With `wanted_bytes`, the space that moves between the disks would regain counts as free.
// The full disks of `other_classes` are left to the shortages of those.
SpaceShortage ShortageOf(const std::vector<PlacementTarget>& disks, uint32_t copies,
                         const ServerRegistry& registry, std::optional<double> wanted_bytes,
                         const std::map<std::string, uint32_t>& other_classes) {
  std::vector<DiskRoom> rooms;
  std::vector<DiskRoom> free_rooms;
  std::vector<DiskRoom> margins;
  double of_fullest = 0;
  for (const PlacementTarget& disk : disks) {
    const auto available = static_cast<double>(disk.available_bytes);
    // Holes and linked chunks count as stored, so the sum may exceed the disk.
    const double room = available + static_cast<double>(disk.stored_bytes.value_or(0));
    rooms.push_back({&disk, std::min(room, static_cast<double>(disk.total_bytes))});
    free_rooms.push_back({&disk, available});
    margins.push_back({&disk, static_cast<double>(disk.total_bytes) * kPercentAboveNearFull / 100});
    if (registry.HasRoomElsewhere(disk.id) || other_classes.contains(disk.disk_class)) continue;
    of_fullest = std::max(of_fullest, BytesToFree(available, kPercentForWrites,
                                                  static_cast<double>(disk.total_bytes)));
  }
  double free_bytes = FailureDomains(free_rooms).RoomForFiles(copies);
  const double whole = FailureDomains(rooms).RoomForFiles(copies);
  if (wanted_bytes) free_bytes = std::max(free_bytes, whole - *wanted_bytes / copies);
  // The chunks of a file lie on any disk, so all have to free as much as the fullest one.
  const double urgent = of_fullest * static_cast<double>(disks.size());
  const double bytes =
      std::max(BytesToFree(free_bytes, kPercentForRepairs, whole) * copies, urgent);
  return {.excess_bytes = static_cast<uint64_t>(std::min(bytes, 1.8e19)),
          .urgent_bytes = static_cast<uint64_t>(std::min(urgent, 1.8e19)),
          .is_low = bytes > 0 || BytesToFree(free_bytes, kPercentOfLowSpace, whole) > 0,
          .capacity_bytes = whole * copies,
          .free_bytes = free_bytes * copies,
          .least_free_bytes = FailureDomains(margins).RoomForFiles(copies) * copies};
}

// Purging the files of pools without a class helps only if they take a good part of these disks.
bool HoldsOtherPools(const ClusterShape& shape, const std::string& disk_class) {
  constexpr double kLeastPartOfOtherPools = 0.25;
  double all = 0;
  double others = 0;
  for (const auto& [id, group] : *shape.groups) {
    const auto size = shape.sizes.find(id);
    if (size == shape.sizes.end()) continue;
    for (const v1::Member& member : group.members()) {
      const PlacementTarget* disk = shape.targets.Find(ServerId(member.server()));
      if (disk == nullptr || disk->disk_class != disk_class) continue;
      all += static_cast<double>(size->second.bytes);
      if (ClassOf(shape, group).empty()) others += static_cast<double>(size->second.bytes);
    }
  }
  return others > kLeastPartOfOtherPools * all;
}

std::vector<ClassShortage> FindClassShortages(const std::vector<PlacementTarget>& all_disks,
                                              const std::map<std::string, uint32_t>& classes,
                                              const MapSnapshot& map,
                                              const ServerRegistry& registry) {
  std::vector<ClassShortage> shortages;
  for (const auto& [disk_class, copies] : classes) {
    std::vector<PlacementTarget> disks;
    for (const PlacementTarget& disk : all_disks) {
      if (disk.disk_class == disk_class) disks.push_back(disk);
    }
    const SpaceShortage found = ShortageOf(disks, copies, registry, std::nullopt, {});
    if (!found.is_low) continue;
    const auto missing = static_cast<uint64_t>(std::min(
        BytesToFree(found.free_bytes, kPercentAboveNearFull, found.capacity_bytes), 1.8e19));
    ClassShortage& shortage = shortages.emplace_back(
        ClassShortage{disk_class, std::max(missing, found.urgent_bytes), found.urgent_bytes});
    shortage.holds_other_pools =
        shortage.excess_bytes > 0 &&
        HoldsOtherPools(LookAtShape(map, registry, WallTime()), disk_class);
  }
  return shortages;
}

}  // namespace

SpaceShortage FindShortage(const MapSnapshot& map, const ServerRegistry& registry) {
  std::vector<PlacementTarget> disks;
  std::vector<PlacementTarget> absent;
  for (const auto& [id, record] : map.servers) {
    PlacementTarget disk = LookAtTarget(map, registry, record, WallTime());
    if (disk.view.presence == ServerView::Presence::kAlive) {
      if (!disk.draining) disks.push_back(std::move(disk));
    } else if (disk.silence < kRebootTime || !map.GroupsOfDisk(id).empty()) {
      absent.push_back(std::move(disk));
    }
  }
  const v1::Pool* pool = map.FindPool(kDefaultPool);
  const uint32_t copies = pool == nullptr ? 1 : std::max(pool->copies(), 1u);
  const std::map<std::string, uint32_t> classes = FindClassesInUse(map);
  SpaceShortage now = ShortageOf(disks, copies, registry, std::nullopt, classes);
  now.classes = FindClassShortages(disks, classes, map, registry);
  if (now.excess_bytes == 0) return now;

  const ClusterShape shape = LookAtShape(map, registry, WallTime());
  const GroupSizes& sizes = shape.sizes;
  for (PlacementTarget& disk : disks) {
    const uint64_t stale = StaleBytesOf(disk, map, sizes);
    disk.stored_bytes = disk.stored_bytes.value_or(0) - stale;
    disk.available_bytes += stale;
  }
  SpaceShortage lasting = ShortageOf(disks, copies, registry, WantedBytes(map, sizes), classes);
  lasting.classes = now.classes;
  lasting.transient_bytes = now.urgent_bytes - std::min(now.urgent_bytes, lasting.urgent_bytes);
  lasting.is_degraded = NeedsRepairs(shape, disks.size());
  if (MayBeOneReboot(absent)) lasting.excess_bytes = lasting.urgent_bytes;
  return lasting;
}

}  // namespace cairn
