#include "metaserver/leader/disks/cluster_shape.h"

#include <algorithm>
#include <cmath>

#include "common/disk_room.h"
#include "common/hash.h"
#include "metaserver/placement/chunkserver_of.h"
#include "metaserver/placement/coded_sets.h"
#include "metaserver/placement/group_row.h"

namespace cairn {
namespace {

// A disk is passed by a little before writes to it fail, and until it has four times that room.
constexpr uint64_t kLargestFullMargin = uint64_t{1} << 30;
constexpr uint64_t kFullMarginsOfDisk = 200;
constexpr uint64_t kMarginsToReturn = 4;

bool IsTooFullToWrite(const MapSnapshot& map, const PlacementTarget& target) {
  const uint64_t margin = std::min(kLargestFullMargin, target.total_bytes / kFullMarginsOfDisk);
  if (map.cluster_version < kLargeMapClusterVersion) return false;
  if (target.available_bytes >= kMarginsToReturn * margin) return false;
  return target.available_bytes < margin || std::ranges::any_of(
                                                map.GroupsOfDisk(target.id),
                                                [&](PgId id) {
                                                  const v1::Member* member =
                                                      FindMember(map.groups.at(id), target.id);
                                                  return member != nullptr && member->passed_by();
                                                });
}

void AddReports(const MapSnapshot& map, ServerId id, const ServerCounters& counters,
                ClusterShape& shape) {
  for (const v1::GroupUsage& usage : counters.usage) {
    const GroupSize size = {usage.chunks(), usage.bytes()};
    const auto [known, is_new] = shape.sizes.try_emplace(PgId(usage.group()), size);
    if (is_new) continue;
    // The last report of a former primary counts only until the present one has made its own.
    const v1::PlacementGroup* group = map.FindGroup(PgId(usage.group()));
    const v1::Member* primary = group == nullptr ? nullptr : PrimaryOf(*group);
    if (primary != nullptr && primary->server() == id.value) known->second = size;
  }
  for (const v1::CopyProgress& copy : counters.copies) {
    shape.copies[{PgId(copy.group()), ServerId(copy.member())}] = {
        copy.total_bytes(), copy.done_bytes(), copy.throttled(),
        copy.has_copied_bytes() ? std::optional(copy.copied_bytes()) : std::nullopt};
  }
}

// The groups of a set are equally large, so one without its disk has the size of the others.
void AddSizesOfParts(const MapSnapshot& map, ClusterShape& shape) {
  const auto is_coded = [](const auto& entry) { return entry.second.has_code(); };
  if (std::ranges::none_of(map.pools, is_coded)) return;
  for (const auto& [id, group] : map.groups) {
    if (!group.holds_parts() || (IsActivated(group) && shape.sizes.contains(id))) continue;
    for (const v1::PlacementGroup* sibling : SiblingsOf(map.pools, map.groups, group)) {
      const auto known = shape.sizes.find(PgId(sibling->id()));
      if (known == shape.sizes.end() || !IsActivated(*sibling)) continue;
      const GroupSize size = known->second;
      shape.sizes[id] = size;
      break;
    }
  }
}

uint64_t StepOf(uint64_t bytes) {
  return static_cast<uint64_t>(100 * std::log1p(static_cast<double>(bytes)));
}

uint64_t StandingOf(const PlacementTarget& target, const MovePolicy& policy) {
  const ServerView& view = target.view;
  auto bits = static_cast<uint64_t>(view.presence);
  for (const bool bit :
       {view.hung, view.shunned_for_hang, view.slow, view.wavers(), target.full,
        target.in_maintenance, target.skip_grace, target.total_bytes == 0,
        target.silence < policy.grace, IsNearFull(target.total_bytes, target.available_bytes),
        KeepsItsCopies(target, policy), IsOpenForGroups(target, policy)}) {
    bits = 2 * bits + (bit ? 1 : 0);
  }
  return bits;
}

}  // namespace

PlacementTarget LookAtTarget(const MapSnapshot& map, const ServerRegistry& registry,
                             const v1::ServerRecord& record, WallTime now) {
  PlacementTarget target;
  target.id = ServerId(record.id());
  target.chunkserver = ChunkserverOf(record);
  target.host = record.host();
  target.rack = record.rack();
  target.disk_class = record.disk_class();
  target.draining = record.state() == v1::SERVER_DRAINING;
  target.in_maintenance = InMaintenance(record, now);
  registry.Describe(record, target);
  target.full = !target.view.slow && IsTooFullToWrite(map, target);
  target.view.slow = target.view.slow || target.full;
  target.skip_grace = target.skip_grace || (target.full && target.view.answers());
  return target;
}

ClusterShape LookAtShape(const MapSnapshot& map, const ServerRegistry& registry, WallTime now) {
  ClusterShape shape{&map.pools, &map.groups, {}, {}, {}};
  shape.replicas_send = map.cluster_version >= kLargeMapClusterVersion;
  shape.files_are_moving = registry.files_are_moving();
  shape.sizes.reserve(map.groups.size());
  for (const auto& [id, record] : map.servers) {
    shape.targets.Put(id, LookAtTarget(map, registry, record, now));
    registry.ReadCounters(id, [&, disk = id](const ServerCounters& counters) {
      AddReports(map, disk, counters, shape);
    });
  }
  AddSizesOfParts(map, shape);
  return shape;
}

ClusterShape LookAtDisks(const MapSnapshot& map, const ServerRegistry& registry) {
  ClusterShape shape{&map.pools, &map.groups, {}, {}, {}};
  for (const auto& [id, record] : map.servers) {
    shape.targets.Put(id, LookAtTarget(map, registry, record, WallTime()));
  }
  return shape;
}

MovePolicy PolicyOf(const MapSnapshot& map) {
  MovePolicy policy;
  if (map.settings.has_grace_seconds()) {
    policy.grace = std::chrono::seconds(map.settings.grace_seconds());
  }
  return policy;
}

ShapeDigest DigestShape(const MapSnapshot& map, const ServerRegistry& registry, WallTime now) {
  const MovePolicy policy = PolicyOf(map);
  ShapeDigest digest{MixBits(map.version) + map.cluster_version,
                     registry.files_are_moving() ? 1U : 0U};
  const auto add = [](uint64_t& sum, uint64_t value) { sum = MixBits(sum) + value; };
  for (const auto& [id, record] : map.servers) {
    const PlacementTarget target = LookAtTarget(map, registry, record, now);
    add(digest.standing, StandingOf(target, policy));
    add(digest.sizes, StepOf(target.available_bytes));
    add(digest.sizes, StepOf(target.stored_bytes.value_or(0)));
    registry.ReadCounters(id, [&](const ServerCounters& counters) {
      add(digest.standing, counters.led_groups_sum + counters.detected_class.size());
      add(digest.sizes, StepOf(counters.led_bytes));
    });
  }
  return digest;
}

}  // namespace cairn
