#include "client/chunks/cluster_map.h"

#include <algorithm>

#include "client/chunks/own_host.h"
#include "common/backoff.h"
#include "common/cluster_version.h"
#include "rpc/pool_layout.h"

namespace cairn::client {
namespace {

constexpr Duration kMapLifetime = std::chrono::minutes(5);
constexpr Duration kLifetimeWithSlowDisk = std::chrono::seconds(30);

}  // namespace

Result<PgId> GroupOf(const v1::Layout& layout, const v1::Pool& pool, uint32_t index) {
  const std::optional<ChunkGroups> groups = LocateGroups(&pool, layout, index);
  if (!groups) {
    return Fail(ErrorCode::kUnavailable, "generation {} of pool {} is not in the cluster map",
                layout.generation(), layout.pool());
  }
  return groups->Of(0);
}

Result<Route> ClusterMapCache::Get(const v1::Layout& layout, uint32_t index) const {
  absl::MutexLock lock(&mu_);
  auto pool = pools_.find(layout.pool());
  if (pool == pools_.end()) {
    return Fail(ErrorCode::kUnavailable, "pool {} is not in the cluster map", layout.pool());
  }
  ASSIGN_OR_RETURN(const PgId id, GroupOf(layout, pool->second, index));
  Result<Route> route = RouteOf(id);
  if (!pool->second.has_code()) return route;
  const ChunkGroups groups = *LocateGroups(&pool->second, layout, index);
  for (uint32_t part = 1; part < groups.count() && !route; ++part) route = RouteOf(groups.Of(part));
  if (route) route->is_coded = true;
  return route;
}

Result<Route> ClusterMapCache::RouteOf(PgId id) const {
  auto group = groups_.find(id.value);
  if (group == groups_.end()) {
    return Fail(ErrorCode::kUnavailable, "placement group {} is not in the cluster map", id);
  }
  if (group->second.lost) {
    return Fail(ErrorCode::kIoError, "placement group {} was abandoned: all its replicas are lost",
                id);
  }
  if (group->second.active.empty()) {
    return Fail(ErrorCode::kUnavailable, "no member of placement group {} is active", id);
  }
  const ServerId primary(group->second.active.front());
  auto server = servers_.find(primary.value);
  if (server == servers_.end()) {
    return Fail(ErrorCode::kUnavailable, "server {} is not in the cluster map", primary);
  }
  return Route{id, group->second.epoch, primary, server->second.address};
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

absl::InlinedVector<ServerId, 4> ClusterMapCache::GetMembers(const Route& route) const {
  absl::MutexLock lock(&mu_);
  absl::InlinedVector<ServerId, 4> members{route.server};
  for (const uint32_t member : groups_.at(route.group.value).active) {
    if (ServerId(member) != route.server) members.emplace_back(member);
  }
  return members;
}

std::vector<Copy> ClusterMapCache::GetCopies(const Route& route) const {
  absl::MutexLock lock(&mu_);
  const Group& group = groups_.at(route.group.value);
  std::vector<Copy> copies;
  copies.reserve(group.active.size());
  const Server& primary = servers_.at(route.server.value);
  copies.push_back(
      {route, DistanceTo(primary), /*is_primary=*/true, slow_disks_.contains(route.server.value)});
  if (cluster_version_ < kDataPathClusterVersion || group.epoch != route.epoch) return copies;
  for (const uint32_t member : group.active) {
    const auto known = servers_.find(member);
    if (known == servers_.end() || ServerId(member) == route.server) continue;
    const Server& server = known->second;
    copies.push_back({{route.group, route.epoch, ServerId(member), server.address},
                      DistanceTo(server),
                      /*is_primary=*/false,
                      slow_disks_.contains(member)});
  }
  return copies;
}

std::vector<Copy> ClusterMapCache::GetCopiesOfCell(const v1::Layout& layout, uint32_t index,
                                                   uint32_t block) const {
  absl::MutexLock lock(&mu_);
  const ChunkGroups groups = *LocateGroups(&pools_.at(layout.pool()), layout, index);
  const uint32_t own = groups.code().PartOfBlock(block);
  const auto row = groups_.find(groups.Of(own).value);
  std::vector<Copy> copies;
  for (uint32_t step = 0; step < groups.count(); ++step) {
    Result<Route> route = RouteOf(groups.Of(own + step));
    if (!route) continue;
    const ServerId server = route->server;
    const auto is_same = [&](const Copy& copy) { return copy.route.server == server; };
    if (std::ranges::any_of(copies, is_same)) continue;
    route->group = groups.Of(own);
    route->epoch = row == groups_.end() ? Epoch() : row->second.epoch;
    copies.push_back({*std::move(route), DistanceTo(servers_.at(server.value)), copies.empty(),
                      slow_disks_.contains(server.value), /*decodes=*/step > 0});
  }
  return copies;
}

bool ClusterMapCache::IsCoded(const v1::Layout& layout) const {
  absl::MutexLock lock(&mu_);
  const auto pool = pools_.find(layout.pool());
  return pool != pools_.end() && pool->second.has_code();
}

bool ClusterMapCache::ClaimRefresh() {
  const BootTime now = SystemClock().Now();
  absl::MutexLock lock(&mu_);
  const Duration lifetime = slow_disks_.empty() ? kMapLifetime : kLifetimeWithSlowDisk;
  if (now - std::max(fresh_at_, refresh_claimed_) < lifetime) return false;
  refresh_claimed_ = now;
  return true;
}

PgId ClusterMapCache::GetGroup(const v1::Layout& layout, uint32_t index) const {
  absl::MutexLock lock(&mu_);
  const auto pool = pools_.find(layout.pool());
  return pool == pools_.end() ? PgId() : GroupOf(layout, pool->second, index).value_or(PgId());
}

bool ClusterMapCache::HasSeveralPools() const {
  absl::MutexLock lock(&mu_);
  return pools_.size() > 1;
}

bool ClusterMapCache::IsRetired(const v1::Layout& layout, uint32_t index) const {
  if (!has_retired_groups_) return false;
  const PgId id = GetGroup(layout, index);
  absl::MutexLock lock(&mu_);
  const auto group = groups_.find(id.value);
  return group != groups_.end() && group->second.is_retired;
}

Epoch ClusterMapCache::GetPowerLoss(const v1::Layout& layout, uint32_t index) const {
  const PgId id = GetGroup(layout, index);
  absl::MutexLock lock(&mu_);
  const auto group = groups_.find(id.value);
  return group == groups_.end() ? Epoch() : group->second.power_lost;
}

// A map lists all pools, including those that were never used and so have no groups yet.
bool ClusterMapCache::Knows(const v1::Layout& layout) const {
  auto pool = pools_.find(layout.pool());
  return pool != pools_.end() && GroupsOf(pool->second, layout.generation()).count > 0;
}

Status ClusterMapCache::Learn(const v1::Layout& layout, Deadline deadline) {
  bool known = false;
  {
    absl::MutexLock lock(&mu_);
    known = Knows(layout);
  }
  return known ? OkStatus() : Refresh(SystemClock().Now(), layout, deadline);
}

Result<Route> ClusterMapCache::Locate(const v1::Layout& layout, uint32_t index, Deadline deadline) {
  RETURN_IF_ERROR(Learn(layout, deadline));
  return Get(layout, index);
}

Status ClusterMapCache::Refresh(BootTime moment, const v1::Layout& layout, Deadline deadline,
                                const Source& source) {
  BootTime sent;
  {
    absl::MutexLock lock(&mu_);
    auto free = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return !fetching_; };
    if (!AwaitUntil(mu_, free, deadline)) {
      return Status::Error(ErrorCode::kDeadlineExceeded,
                           "the request for the cluster map timed out");
    }
    if (fresh_at_ >= moment && Knows(layout)) return OkStatus();
    fetching_ = true;
    sent = SystemClock().Now();
  }
  Result<bool> fresh = FetchPages(PoolId(layout.pool()), deadline, source);
  if (fresh.has_value() && !*fresh) fresh = FetchPages(PoolId(layout.pool()), deadline, source);
  absl::MutexLock lock(&mu_);
  fetching_ = false;
  if (fresh.has_value()) fresh_at_ = sent;
  return internal::StatusOf(fresh);
}

Result<bool> ClusterMapCache::FetchPages(PoolId pool, Deadline deadline, const Source& source) {
  v1::FetchMapRequest request;
  request.set_pool(pool.value);
  bool resumes = false;
  {
    absl::MutexLock lock(&mu_);
    request.set_since(version_);
    resumes = paging_.has_value();
    *request.mutable_after() = resumes ? paging_->after : v1::MapCursor();
  }
  while (true) {
    ASSIGN_OR_RETURN(
        const v1::ClusterMap page,
        source ? source(request)
               : metadata_->Query<v1::ClusterMap>(v1::METADATA_FETCH_MAP, request, deadline));
    Apply(page);
    if (!page.has_next()) return !resumes;
    if (deadline.Passed()) {
      return Fail(ErrorCode::kDeadlineExceeded, "timed out waiting for the cluster map");
    }
    *request.mutable_after() = page.next();
  }
}

void ClusterMapCache::ApplyGroups(const v1::ClusterMap& map) {
  for (const v1::PlacementGroup& row : map.groups()) {
    Group& known = groups_[row.id()];
    if (Epoch(row.epoch()) < known.epoch) continue;
    known.epoch = Epoch(row.epoch());
    known.lost = row.lost();
    known.is_retired = row.is_retired();
    if (row.is_retired()) has_retired_groups_ = true;
    power_losses_ += row.power_lost_epoch() - known.power_lost.value;
    known.power_lost = Epoch(row.power_lost_epoch());
    known.active.clear();
    for (const v1::Member& member : row.members()) {
      if (member.state() == v1::MEMBER_ACTIVE) known.active.push_back(member.server());
    }
  }
}

// What has changed since the first page may lie before the cursor, so its version counts.
void ClusterMapCache::NotePage(const v1::ClusterMap& map) {
  const uint64_t first_version = paging_ ? paging_->version : map.version();
  if (map.has_next()) {
    paging_ = Paging{map.next(), first_version};
    return;
  }
  paging_.reset();
  version_ = std::max(version_, first_version);
  slow_disks_ = {map.slow_disks().begin(), map.slow_disks().end()};
}

void ClusterMapCache::Apply(const v1::ClusterMap& map) {
  std::vector<std::pair<uint32_t, Server>> servers;
  for (const v1::ServerAddress& server : map.servers()) {
    Address address = ChooseAddress(server.frames(), allow_unix_);
    const bool on_own_host = !address.unix_path.empty() || IsOnOwnHost(server.frames());
    servers.emplace_back(server.server(), Server{std::move(address), server.rack(), on_own_host});
  }
  absl::ReleasableMutexLock lock(&mu_);
  for (const v1::Pool& pool : map.pools()) pools_[pool.id()] = pool;
  ApplyGroups(map);
  std::vector<Address> replaced;
  for (const auto& [id, server] : servers) {
    Server& known = servers_.try_emplace(id, server).first->second;
    if (known.address != server.address) replaced.push_back(known.address);
    known = server;
    if (server.on_own_host && rack_.empty()) rack_ = server.rack;
  }
  const auto is_here = [](const auto& entry) { return entry.second.on_own_host; };
  is_single_host_ = !servers_.empty() && std::all_of(servers_.begin(), servers_.end(), is_here);
  cluster_version_ = std::max(cluster_version_, map.cluster_version());
  NotePage(map);
  lock.Release();
  if (!on_address_replaced_) return;
  for (const Address& address : replaced) on_address_replaced_(address);
}

}  // namespace cairn::client
