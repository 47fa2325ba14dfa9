#include "metaserver/api/metadata/cluster_resources.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "cairn/v1/diagnosis.pb.h"
#include "common/disk_room.h"
#include "common/logging.h"
#include "metaserver/leader/disks/cluster_shape.h"
#include "metaserver/placement/coded_sets.h"
#include "metaserver/placement/failure_domains.h"
#include "metaserver/placement/plan_groups.h"
#include "metaserver/reports/health/health.h"
#include "metaserver/reports/search/where.h"
#include "metaserver/runtime/map_pages.h"
#include "metaserver/runtime/outcome.h"
#include "monitoring/activity_counter.h"
#include "namespace/pools.h"

namespace cairn {
namespace {

// With more disks than these, the room is measured only once between two looks of the monitor.
constexpr size_t kMostDisksMeasuredAlways = 64;

// A disk of release 0.2 does not say what it stores. All that is in use there counts as Cairn's.
PlacementServer ServerForNewGroups(const PlacementTarget& target) {
  const auto available = static_cast<double>(target.available_bytes);
  const double room = target.stored_bytes ? static_cast<double>(*target.stored_bytes) + available
                                          : static_cast<double>(target.total_bytes);
  const double weight = target.total_bytes == 0 ? 0 : WeightForNewGroups(room, available);
  return {target.id,           target.host, target.rack,       target.view.incarnation,
          target.view.boot_id, weight,      target.chunkserver};
}

uint64_t RoomForFiles(const std::vector<PlacementTarget>& disks, const v1::Pool& pool,
                      uint64_t PlacementTarget::* bytes) {
  std::vector<const PlacementTarget*> pointers;
  pointers.reserve(disks.size());
  for (const PlacementTarget& disk : disks) pointers.push_back(&disk);
  return SpaceForFiles(pointers, pool, bytes);
}

// Only the disks that answer now count for rule E6.
Result<v1::Command> PlanSets(const v1::Pool& pool, const MapSnapshot& map, ClusterShape shape) {
  std::vector<PlacementServer> servers;
  for (auto& [id, disk] : shape.targets) {
    if (!disk.view.answers()) disk.view.presence = ServerView::Presence::kGone;
  }
  RETURN_IF_ERROR(CheckDisksForCode(shape, pool));
  for (const PlacementTarget* disk : ListDisksInService(shape, pool.disk_class())) {
    servers.push_back(ServerForNewGroups(*disk));
  }
  ASSIGN_OR_RETURN(const auto members, PlanSetMembers(GeometryOf(pool.code()), servers));
  RETURN_IF_ERROR(CheckRoomForGroups(map, static_cast<uint32_t>(members.size()), 1));
  v1::Command command;
  v1::CreateGroupsCommand& create = *command.mutable_create_groups();
  create.set_pool(pool.id());
  create.set_copies(1);
  for (const PlacementServer* member : members) create.add_servers(member->id.value);
  LOG_INFO("creating placement groups pool={} groups={} code={} servers={}", pool.id(),
           members.size(), CodeName(pool.code()), servers.size());
  return command;
}

// Keeps those that pass the test, unless too few would be left.
template <typename Test>
void Prefer(std::vector<PlacementTarget>& disks, size_t fewest, const Test& test) {
  if (static_cast<size_t>(std::ranges::count_if(disks, test)) < fewest) return;
  std::erase_if(disks, [&](const PlacementTarget& disk) { return !test(disk); });
}

}  // namespace

Result<v1::Command> ClusterResources::PlanCreation(const v1::Pool& pool,
                                                   const MapSnapshot& map) const {
  if (pool.has_code()) return PlanSets(pool, map, LookAtDisks(map, registry_));
  std::vector<PlacementTarget> disks;
  for (const auto& [id, record] : map.servers) {
    // The stored state outlasts the end of a maintenance.
    if (record.state() == v1::SERVER_DRAINING) continue;
    if (!ClassAdmits(pool.disk_class(), record.disk_class())) continue;
    PlacementTarget disk = LookAtTarget(map, registry_, record, WallTime());
    if (disk.view.presence == ServerView::Presence::kAlive) disks.push_back(std::move(disk));
  }
  if (pool.has_disk_class() && disks.size() < pool.copies()) {
    return Fail(ErrorCode::kUnavailable, "pool {} needs {} {} disks, and {} are up", pool.id(),
                pool.copies(), pool.disk_class(), disks.size());
  }
  Prefer(disks, pool.copies(), [&](const PlacementTarget& disk) {
    return map.servers.at(disk.id).maintenance_until().seconds() <= state_.Now().seconds();
  });
  Prefer(disks, pool.copies(), [](const PlacementTarget& disk) { return !disk.view.ailing(); });
  std::vector<PlacementServer> servers;
  std::ranges::transform(disks, std::back_inserter(servers), ServerForNewGroups);
  const PoolId id(pool.id());
  v1::Command command;
  v1::CreateGroupsCommand& create = *command.mutable_create_groups();
  create.set_pool(pool.id());
  if (map.cluster_version >= kDiskClassesClusterVersion) create.set_copies(pool.copies());
  const uint32_t count =
      GroupCountFor(std::max(pool.copies(), 1u), static_cast<uint32_t>(servers.size()));
  RETURN_IF_ERROR(CheckRoomForGroups(map, count, pool.copies()));
  if (map.cluster_version >= kLargeMapClusterVersion) {
    ASSIGN_OR_RETURN(const auto members, PlanGroupMembers(id, pool.copies(), servers));
    for (const PlacementServer* member : members) create.add_servers(member->id.value);
  } else {
    ASSIGN_OR_RETURN(std::vector<v1::PlacementGroup> groups,
                     PlanGroups(id, pool.copies(), servers));
    for (v1::PlacementGroup& group : groups) *create.add_groups() = std::move(group);
  }
  LOG_INFO("creating placement groups pool={} groups={} copies={} servers={}", id, count,
           pool.copies(), servers.size());
  return command;
}

void ClusterResources::Ensure(PoolId pool_id, std::function<void(Status)> done) {
  const auto map = maps_.Get();
  if (!map.has_value()) return done(map.error());
  const v1::Pool* pool = (*map)->FindPool(pool_id);
  if (pool == nullptr) {
    return done(Status::Error(ErrorCode::kNotFound, "there is no pool {}", pool_id));
  }
  if (pool->group_count() > 0) return done(OkStatus());
  {
    // A thousand mounts may ask at once, and one plan serves them all.
    absl::MutexLock lock(&creation_mu_);
    creations_[pool_id].push_back(std::move(done));
    if (creations_[pool_id].size() > 1) return;
  }
  Result<v1::Command> command = PlanCreation(*pool, **map);
  if (!command.has_value()) return FinishCreation(pool_id, command.error());
  state_.Propose(*std::move(command), [this, pool_id](const Result<v1::Outcome>& outcome) {
    FinishCreation(pool_id, CheckCreated(pool_id, outcome));
  });
}

void ClusterResources::FinishCreation(PoolId pool, const Status& status) {
  absl::ReleasableMutexLock lock(&creation_mu_);
  const auto waiting = creations_.extract(pool);
  lock.Release();
  for (const auto& done : waiting.mapped()) done(status);
}

// Somebody else may have made the groups since the plan, such as an earlier leader.
Status ClusterResources::CheckCreated(PoolId pool_id, const Result<v1::Outcome>& outcome) {
  const Status status = StatusOfOutcome(outcome);
  if (status.ok()) return status;
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, maps_.Get());
  const v1::Pool* pool = map->FindPool(pool_id);
  return pool != nullptr && pool->group_count() > 0 ? OkStatus() : status;
}

Result<v1::ClusterMap> ClusterResources::FetchMap(const v1::FetchMapRequest& request) const {
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, maps_.Get());
  ASSIGN_OR_RETURN(v1::ClusterMap page, MapForMount(*map, request));
  if (page.has_next()) return page;
  for (const ServerId disk : registry_.Slow()) page.add_slow_disks(disk.value);
  return page;
}

// The balance moves groups to where the room is, so only the failure domains bound it. Of a server
// that is drained nobody knows how long its groups still need it.
ClusterResources::Room ClusterResources::MeasureRoom(const MapSnapshot& map,
                                                     const v1::Pool& pool) const {
  std::vector<PlacementTarget> disks;
  for (const auto& [id, record] : map.servers) {
    PlacementTarget disk = LookAtTarget(map, registry_, record, WallTime());
    if (disk.total_bytes > 0) disks.push_back(std::move(disk));
  }
  if (disks.empty()) return {};
  const auto is_there = [](const PlacementTarget& disk) {
    return disk.view.presence != ServerView::Presence::kGone;
  };
  const bool has_full_disk = std::ranges::any_of(disks, [&](const PlacementTarget& disk) {
    return is_there(disk) && IsNearFull(disk.total_bytes, disk.available_bytes) &&
           !registry_.HasRoomElsewhere(disk.id);
  });
  const uint32_t copies = std::max(pool.copies(), 1u);
  const uint64_t trash_bytes = registry_.RoomInTrashOf(pool.disk_class());
  Prefer(disks, 1, [&](const PlacementTarget& disk) { return IsOfClass(disk, pool.disk_class()); });
  Prefer(disks, 1, is_there);
  Prefer(disks, copies, [](const PlacementTarget& disk) { return !disk.draining; });
  Space space = {RoomForFiles(disks, pool, &PlacementTarget::total_bytes),
                 RoomForFiles(disks, pool, &PlacementTarget::available_bytes)};
  const uint64_t used = space.total_bytes - std::min(space.total_bytes, space.available_bytes);
  const CodeGeometry code = GeometryOf(pool.code());
  space.available_bytes += std::min(
      used, code.is_coded() ? trash_bytes / code.parts() * code.data_parts : trash_bytes / copies);
  const uint64_t trash_per_disk = trash_bytes / disks.size();
  space.has_full_disk = std::ranges::any_of(disks, [&](const PlacementTarget& disk) {
    return disk.available_bytes + trash_per_disk < disk.total_bytes / 50 &&
           !registry_.HasRoomElsewhere(disk.id);
  });
  return {space, has_full_disk, 0};
}

// Replicated pools without a class share their disks, and all show the figures of the default one.
ClusterResources::Room ClusterResources::CurrentRoom(PoolId id) const {
  const auto map = maps_.Get();
  if (!map.has_value()) return {};
  const v1::Pool* pool = (*map)->FindPool(id);
  const v1::Pool* first = (*map)->FindPool(kDefaultPool);
  if (first == nullptr) first = &v1::Pool::default_instance();
  if (pool == nullptr ||
      (!pool->has_code() && !pool->has_disk_class() && !first->has_disk_class())) {
    pool = first;
  }
  if ((*map)->servers.size() <= kMostDisksMeasuredAlways) return MeasureRoom(**map, *pool);
  const uint64_t look = registry_.look_count();
  absl::MutexLock lock(&room_mu_);
  const auto [room, is_new] = rooms_.try_emplace(PoolId(pool->id()));
  if (is_new || room->second.look != look) room->second = MeasureRoom(**map, *pool);
  room->second.look = look;
  return room->second;
}

Result<ClusterSpace::Space> ClusterResources::SpaceOf(PoolId pool) const {
  if (const std::optional<Space> space = CurrentRoom(pool).space) return *space;
  return Fail(ErrorCode::kUnavailable, "no chunkserver has reported its free space yet");
}

void ClusterResources::DescribeServers(bool with_addresses,
                                       v1::ExplainWaitsResponse& response) const {
  constexpr int kMaxSlowestDisks = 4;
  const auto map = maps_.Get().value_or(nullptr);
  if (map == nullptr) return;
  response.set_leader_version(CAIRN_VERSION);
  response.set_cluster_version(map->cluster_version);
  auto& disks = *response.mutable_slowest_disks();
  for (const auto& [id, health] : LookAtServers(*map, registry_)) {
    const v1::ServerRecord& record = map->servers.at(id);
    if (with_addresses) *response.add_chunkservers() = record.frames();
    const std::optional<v1::CallLatency> latency = LatencyOf(health.counters.activity);
    if (health.view.presence != ServerView::Presence::kAlive || !latency ||
        latency->calls() + latency->waiting_calls() == 0)
      continue;
    v1::DiskActivity& disk = *disks.Add();
    disk.set_disk(id.value);
    disk.set_host(record.host());
    *disk.mutable_latency() = *latency;
  }
  const auto delay = [](const v1::DiskActivity& disk) {
    return std::max(disk.latency().mean_us(), disk.latency().oldest_wait_us());
  };
  std::sort(disks.begin(), disks.end(),
            [&](const auto& a, const auto& b) { return delay(a) > delay(b); });
  if (disks.size() > 1) response.set_median_disk_latency_us(delay(disks[disks.size() / 2]));
  while (disks.size() > kMaxSlowestDisks) disks.RemoveLast();
}

Status ClusterResources::Locate(InodeId inode, v1::WhereResponse& where) const {
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, maps_.Get());
  v1::WhereRequest request;
  request.set_inode(inode.value);
  ASSIGN_OR_RETURN(where, FindWhere(request, *state_.View(), *map));
  return OkStatus();
}

}  // namespace cairn
