#include "client/chunks/cluster_map.h"

#include <algorithm>

#include "client/chunks/own_host.h"
#include "common/backoff.h"
#include "common/cluster_version.h"
#include "namespace/locate.h"

namespace cairn::client {
namespace {

constexpr Duration kMapLifetime = std::chrono::minutes(5);
constexpr Duration kLifetimeWithSlowDisk = std::chrono::seconds(30);

}  // namespace

Result<PgId> GroupOf(const v1::Layout& layout, const v1::Pool& pool, uint32_t index) {
  const GroupRange groups = GroupsOf(pool, layout.generation());
  if (groups.count == 0) {
    return Fail(ErrorCode::kUnavailable, "generation {} of pool {} is not in the map",
                layout.generation(), layout.pool());
  }
  return LocateChunk(groups, layout.seed(), index);
}

Result<Route> ClusterMapCache::Get(const v1::Layout& layout, uint32_t index) const {
  absl::MutexLock lock(&mu_);
  auto pool = pools_.find(layout.pool());
  if (pool == pools_.end()) {
    return Fail(ErrorCode::kUnavailable, "pool {} is not in the map", layout.pool());
  }
  ASSIGN_OR_RETURN(const PgId id, GroupOf(layout, pool->second, index));
  auto group = groups_.find(id.value);
  if (group == groups_.end()) {
    return Fail(ErrorCode::kUnavailable, "placement group {} is not in the map", id);
  }
  if (group->second.lost()) {
    return Fail(ErrorCode::kIoError, "placement group {} was given up: its copies are lost", id);
  }
  const auto& members = group->second.members();
  auto primary = std::find_if(members.begin(), members.end(), [](const v1::Member& member) {
    return member.state() == v1::MEMBER_ACTIVE;
  });
  if (primary == members.end()) {
    return Fail(ErrorCode::kUnavailable, "no member of placement group {} is active", id);
  }
  auto server = servers_.find(primary->server());
  if (server == servers_.end()) {
    return Fail(ErrorCode::kUnavailable, "server {} is not in the map", primary->server());
  }
  return Route{id, Epoch(group->second.epoch()), ServerId(primary->server()),
               server->second.address};
}

Distance ClusterMapCache::DistanceTo(const Server& server) const {
  if (server.on_own_host) return Distance::kOwnHost;
  return !rack_.empty() && server.rack == rack_ ? Distance::kOwnRack : Distance::kFar;
}

Distance ClusterMapCache::GetDistance(ServerId server) const {
  absl::MutexLock lock(&mu_);
  const auto known = servers_.find(server.value);
  return known == servers_.end() ? Distance::kFar : DistanceTo(known->second);
}

std::vector<Copy> ClusterMapCache::GetCopies(const Route& route) const {
  absl::MutexLock lock(&mu_);
  const v1::PlacementGroup& group = groups_.at(route.group.value);
  std::vector<Copy> copies;
  copies.reserve(static_cast<size_t>(group.members_size()));
  const Server& primary = servers_.at(route.server.value);
  copies.push_back({route, DistanceTo(primary), /*is_primary=*/true, primary.is_slow});
  if (cluster_version_ < kDataPathClusterVersion || Epoch(group.epoch()) != route.epoch) {
    return copies;
  }
  for (const v1::Member& member : group.members()) {
    const auto known = servers_.find(member.server());
    if (member.state() != v1::MEMBER_ACTIVE || known == servers_.end()) continue;
    if (ServerId(member.server()) == route.server) continue;
    const Server& server = known->second;
    copies.push_back({{route.group, route.epoch, ServerId(member.server()), server.address},
                      DistanceTo(server),
                      /*is_primary=*/false,
                      server.is_slow});
  }
  return copies;
}

bool ClusterMapCache::ClaimRefresh() {
  const BootTime now = SystemClock().Now();
  absl::MutexLock lock(&mu_);
  const Duration lifetime = names_slow_disk_ ? kLifetimeWithSlowDisk : kMapLifetime;
  if (now - std::max(fresh_at_, refresh_claimed_) < lifetime) return false;
  refresh_claimed_ = now;
  return true;
}

PgId ClusterMapCache::GetGroup(const v1::Layout& layout, uint32_t index) const {
  absl::MutexLock lock(&mu_);
  const auto pool = pools_.find(layout.pool());
  return pool == pools_.end() ? PgId() : GroupOf(layout, pool->second, index).value_or(PgId());
}

// A map lists all pools, including those that were never used and so have no groups yet.
bool ClusterMapCache::Knows(const v1::Layout& layout) const {
  auto pool = pools_.find(layout.pool());
  return pool != pools_.end() && GroupsOf(pool->second, layout.generation()).count > 0;
}

Result<Route> ClusterMapCache::Locate(const v1::Layout& layout, uint32_t index, Deadline deadline) {
  bool known = false;
  {
    absl::MutexLock lock(&mu_);
    known = Knows(layout);
  }
  if (!known) {
    RETURN_IF_ERROR(Refresh(SystemClock().Now(), layout, deadline));
  }
  return Get(layout, index);
}

Status ClusterMapCache::Refresh(BootTime moment, const v1::Layout& layout, Deadline deadline) {
  v1::FetchMapRequest request;
  request.set_pool(layout.pool());
  BootTime sent;
  {
    absl::MutexLock lock(&mu_);
    auto free = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return !fetching_; };
    if (!AwaitUntil(mu_, free, deadline)) {
      return Status::Error(ErrorCode::kDeadlineExceeded, "the cluster map was not answered");
    }
    if (fresh_at_ >= moment && Knows(layout)) return OkStatus();
    fetching_ = true;
    sent = SystemClock().Now();
    request.set_since(pools_.contains(layout.pool()) ? version_ : 0);
  }
  auto map = metadata_->Query<v1::ClusterMap>(v1::METADATA_FETCH_MAP, request, deadline);
  if (map.has_value()) Apply(*map);
  absl::MutexLock lock(&mu_);
  fetching_ = false;
  if (map.has_value()) fresh_at_ = sent;
  return internal::StatusOf(map);
}

void ClusterMapCache::Apply(const v1::ClusterMap& map) {
  std::vector<std::pair<uint32_t, Server>> servers;
  for (const v1::ServerAddress& server : map.servers()) {
    Address address = ChooseAddress(server.frames(), allow_unix_);
    const bool on_own_host = !address.unix_path.empty() || IsOnOwnHost(server.frames());
    servers.emplace_back(server.server(),
                         Server{std::move(address), server.rack(), on_own_host, server.slow()});
  }
  absl::ReleasableMutexLock lock(&mu_);
  for (const v1::Pool& pool : map.pools()) pools_[pool.id()] = pool;
  for (const v1::PlacementGroup& group : map.groups()) {
    v1::PlacementGroup& known = groups_[group.id()];
    if (group.epoch() >= known.epoch()) known = group;
  }
  std::vector<Address> replaced;
  for (const auto& [id, server] : servers) {
    Server& known = servers_.try_emplace(id, server).first->second;
    if (known.address != server.address) replaced.push_back(known.address);
    known = server;
    if (server.on_own_host && rack_.empty()) rack_ = server.rack;
  }
  names_slow_disk_ =
      std::ranges::any_of(servers_, [](const auto& entry) { return entry.second.is_slow; });
  cluster_version_ = std::max(cluster_version_, map.cluster_version());
  version_ = std::max(version_, map.version());
  lock.Release();
  if (!on_address_replaced_) return;
  for (const Address& address : replaced) on_address_replaced_(address);
}

}  // namespace cairn::client
