#include "metaserver/runtime/map_pages.h"

#include <algorithm>
#include <limits>
#include <vector>

#include "absl/container/flat_hash_set.h"

namespace cairn {
namespace {

constexpr size_t kMostDisksOfCluster = 12'000;  // The answer to `cairn status` lists them all.
constexpr size_t kMostGroupsOfCluster = 2'000'000;
constexpr int kMostGroupsWanted = 1000;
// What a whole map takes of one message, which also carries a few other things.
constexpr uint64_t kWholeMapBytes = (4u << 20) - (64u << 10);
constexpr uint64_t kBytesOfGroup = 20;
constexpr uint64_t kBytesOfMember = 92;
constexpr uint64_t kBytesOfAddress = 130;

void AddPools(const MapSnapshot& map, v1::ClusterMap& page) {
  for (const auto& [id, pool] : map.pools) *page.add_pools() = pool;
}

void AddAllAddresses(const MapSnapshot& map, v1::ClusterMap& page) {
  for (const auto& [id, record] : map.servers) *page.add_servers() = MapSnapshot::AddressOf(record);
}

// Collects the rows for one disk, and each address once.
class DiskPage {
 public:
  DiskPage(const MapSnapshot& map, uint64_t since, v1::ClusterMap& page)
      : map_(map), since_(since), page_(page) {}

  void AddGroup(const v1::PlacementGroup& group) {
    *page_.add_groups() = group;
    for (const v1::Member& member : group.members()) AddAddress(ServerId(member.server()));
  }
  void AddChanges(const v1::PlacementGroup& group) {
    if (group.changed_at() > since_) return AddGroup(group);
    for (const v1::Member& member : group.members()) AddIfMoved(ServerId(member.server()));
  }
  void AddIfMoved(ServerId server) {
    if (map_.servers.VersionOf(server) > since_) AddAddress(server);
  }

 private:
  void AddAddress(ServerId server) {
    const v1::ServerRecord* record = map_.FindServer(server);
    if (record == nullptr || !addressed_.insert(server).second) return;
    *page_.add_servers() = MapSnapshot::AddressOf(*record);
  }

  const MapSnapshot& map_;
  const uint64_t since_;
  v1::ClusterMap& page_;
  absl::flat_hash_set<ServerId> addressed_;
};

// A disk must also hear of the groups that it has left without knowing it (rule C1).
std::vector<PgId> GroupsToLookAt(const MapSnapshot& map, ServerId disk, const v1::OwnGroups& own) {
  const std::span<const PgId> named = map.GroupsOfDisk(disk);
  std::vector<PgId> ids(named.begin(), named.end());
  for (const uint32_t id : own.held()) ids.emplace_back(id);
  std::ranges::sort(ids);
  ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
  ids.erase(ids.begin(), std::ranges::upper_bound(ids, PgId(own.after())));
  return ids;
}

// Wanted rows come with the last page, in the room that it leaves. The disk asks again for the
// rest.
void AddOwnGroups(const MapSnapshot& map, const v1::HeartbeatRequest& request, uint64_t since,
                  const PageLimits& limits, v1::ClusterMap& page) {
  const ServerId disk(request.server());
  const v1::OwnGroups& own = request.own_groups();
  DiskPage rows(map, since, page);
  const auto is_full = [&] {
    return page.groups_size() >= limits.groups || page.servers_size() >= limits.servers;
  };
  if (map.groups_by_disk.VersionOf(disk) > since) {
    rows.AddIfMoved(disk);
    for (const PgId id : GroupsToLookAt(map, disk, own)) {
      if (const v1::PlacementGroup* group = map.FindGroup(id)) rows.AddChanges(*group);
      if (is_full()) return page.mutable_next()->set_group(id.value);
    }
  }
  for (int i = 0; i < std::min(own.wanted_size(), kMostGroupsWanted) && !is_full(); ++i) {
    if (const v1::PlacementGroup* group = map.FindGroup(PgId(own.wanted(i)))) rows.AddGroup(*group);
  }
}

void AddRoute(const v1::PlacementGroup& group, v1::ClusterMap& page) {
  v1::PlacementGroup& route = *page.add_groups();
  route.set_id(group.id());
  route.set_pool(group.pool());
  route.set_epoch(group.epoch());
  route.set_lost(group.lost());
  route.set_is_retired(group.is_retired());
  route.set_power_lost_epoch(group.power_lost_epoch());
  for (const v1::Member& member : group.members()) {
    if (member.state() != v1::MEMBER_ACTIVE) continue;
    v1::Member& copy = *route.add_members();
    copy.set_server(member.server());
    copy.set_state(v1::MEMBER_ACTIVE);
  }
}

// Returns whether the page has the last of the routes.
bool AddRoutes(const MapSnapshot& map, uint64_t since, PgId after, int most, v1::ClusterMap& page) {
  map.groups.VisitNewer(since, after, [&](PgId, const v1::PlacementGroup& group) {
    AddRoute(group, page);
    return page.groups_size() < most;
  });
  return page.groups_size() < most;
}

Result<v1::ClusterMap> WholeMapForMount(const MapSnapshot& map, uint64_t since,
                                        v1::ClusterMap page) {
  AddPools(map, page);
  AddAllAddresses(map, page);
  constexpr int kMostRoutes = kWholeMapBytes / kBytesOfGroup;
  if (AddRoutes(map, since, PgId(), kMostRoutes, page) && page.ByteSizeLong() <= kWholeMapBytes) {
    return page;
  }
  return Fail(ErrorCode::kTooLarge,
              "the map of {} disks is too large for a mount of this release: upgrade it to 0.3",
              map.servers.size());
}

}  // namespace

v1::ClusterMap MapForDisk(const MapSnapshot& map, const v1::HeartbeatRequest& request,
                          const PageLimits& limits) {
  v1::ClusterMap page;
  // A chunkserver that knows no group serves, copies and deletes nothing.
  if (map.restoring) return page;
  page.set_version(map.version);
  // A version that is not from this history gets everything.
  const uint64_t since = request.map_version() > map.version ? 0 : request.map_version();
  if (since != map.version) {
    *page.mutable_settings() = map.settings;
    AddPools(map, page);
  }
  if (request.has_own_groups()) {
    AddOwnGroups(map, request, since, limits, page);
  } else if (since != map.version) {
    AddAllAddresses(map, page);
    map.groups.VisitNewer(since, PgId(), [&](PgId, const v1::PlacementGroup& group) {
      *page.add_groups() = group;
      return true;
    });
  }
  return page;
}

// The pools come last, so a mount that knows a generation has all its groups.
Result<v1::ClusterMap> MapForMount(const MapSnapshot& map, const v1::FetchMapRequest& request,
                                   const PageLimits& limits) {
  v1::ClusterMap page;
  page.set_version(map.version);
  page.set_cluster_version(map.cluster_version);
  if (!request.has_after()) return WholeMapForMount(map, request.since(), std::move(page));
  map.servers.VisitNewer(request.since(), ServerId(request.after().server()),
                         [&](ServerId, const v1::ServerRecord& record) {
                           *page.add_servers() = MapSnapshot::AddressOf(record);
                           return page.servers_size() < limits.servers;
                         });
  if (page.servers_size() == limits.servers) {
    page.mutable_next()->set_server(page.servers().rbegin()->server());
  } else if (AddRoutes(map, request.since(), PgId(request.after().group()), limits.routes, page)) {
    AddPools(map, page);
  } else {
    page.mutable_next()->set_server(std::numeric_limits<uint32_t>::max());
    page.mutable_next()->set_group(page.groups().rbegin()->id());
  }
  return page;
}

Status CheckRoomForGroups(const MapSnapshot& map, uint32_t groups, uint32_t copies) {
  if (map.groups.size() + groups > kMostGroupsOfCluster) {
    return Status::Error(ErrorCode::kTooLarge,
                         "the cluster has {} placement groups, and {} more would exceed the limit "
                         "of {}. Choose a number of copies that is already in use",
                         map.groups.size(), groups, kMostGroupsOfCluster);
  }
  if (map.cluster_version >= kLargeMapClusterVersion) return OkStatus();
  uint64_t bytes = map.servers.size() * kBytesOfAddress;
  bytes += groups * (kBytesOfGroup + copies * kBytesOfMember);
  for (const auto& [id, group] : map.groups) bytes += group.ByteSizeLong();
  if (bytes <= kWholeMapBytes) return OkStatus();
  return Status::Error(ErrorCode::kTooLarge,
                       "{} more placement groups would make the map too large for servers of "
                       "release 0.2: upgrade all servers, then run 'cairn upgrade finalize'",
                       groups);
}

Status CheckRoomForDisk(const MapSnapshot& map) {
  if (map.servers.size() < kMostDisksOfCluster) return OkStatus();
  return Status::Error(
      ErrorCode::kTooLarge,
      "the cluster has reached the limit of {} disks; remove one with 'cairn disk remove' first",
      map.servers.size());
}

}  // namespace cairn
