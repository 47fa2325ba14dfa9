#include "chunkserver/replication/map/group_table.h"

#include <algorithm>
#include <utility>

#include "chunkserver/replication/core/seeded_bug.h"

namespace cairn {
namespace {

constexpr size_t kMostWantedGroups = 1000;

}  // namespace

void GroupTable::SetSelf(ServerId self, Incarnation incarnation) {
  absl::WriterMutexLock lock(&mu_);
  self_ = self;
  incarnation_ = incarnation;
  if (observer_ != nullptr) observer_->AllGroupsChanged();
}

ServerId GroupTable::self() const {
  absl::ReaderMutexLock lock(&mu_);
  return self_;
}

Incarnation GroupTable::incarnation() const {
  absl::ReaderMutexLock lock(&mu_);
  return incarnation_;
}

void GroupTable::SetBootId(std::string boot_id) {
  absl::WriterMutexLock lock(&mu_);
  boot_id_ = std::move(boot_id);
}

std::string GroupTable::boot_id() const {
  absl::ReaderMutexLock lock(&mu_);
  return boot_id_;
}

void GroupTable::ExtendLease(BootTime until) {
  absl::WriterMutexLock lock(&mu_);
  lease_until_ = std::max(lease_until_, until);
  if (observer_ != nullptr && revoked_.empty()) observer_->LeaseExtended(lease_until_);
}

void GroupTable::Revoke(std::string why) {
  absl::WriterMutexLock lock(&mu_);
  if (revoked_.empty()) revoked_ = std::move(why);
  if (observer_ != nullptr) observer_->Revoked();
}

void GroupTable::Apply(const v1::ClusterMap& map, bool whole) {
  std::vector<PgId> changed;
  {
    absl::WriterMutexLock lock(&mu_);
    for (const v1::Pool& pool : map.pools()) pools_[PoolId(pool.id())] = pool;
    bool moved = false;
    for (const v1::ServerAddress& server : map.servers()) {
      ServerLocation& known = servers_[ServerId(server.server())];
      const Incarnation incarnation(server.incarnation());
      moved = moved || (known.id != ServerId() && known.incarnation != incarnation);
      // A map may be overtaken by a newer one.
      const uint64_t order = std::max(known.scrub_order, server.scrub_order());
      known = {ServerId(server.server()), server.frames(), incarnation, order};
    }
    for (const v1::PlacementGroup& row : map.groups()) {
      GroupRowPtr& known = groups_[PgId(row.id())];
      if (known != nullptr && !Supersedes(row, *known)) continue;
      known = GroupRowOf(row);
      // Before anyone can hear from here that the epoch is known (rule C1).
      if (observer_ != nullptr) observer_->GroupChanged(known->id);
      changed.push_back(known->id);
    }
    if (map.has_settings()) settings_ = map.settings();
    if (whole) {
      map_version_ = std::max(map_version_, map.version());
      ++refreshes_;
    }
    // A server that came back may be one that a backfill is waiting for.
    if (moved) {
      changed.clear();
      for (const auto& [id, group] : groups_) changed.push_back(id);
      std::sort(changed.begin(), changed.end());
    }
  }
  if (!changed.empty() && on_change_) on_change_(changed);
}

uint64_t GroupTable::map_version() const {
  absl::ReaderMutexLock lock(&mu_);
  return map_version_;
}

uint64_t GroupTable::refreshes() const {
  absl::ReaderMutexLock lock(&mu_);
  return refreshes_;
}

void GroupTable::Want(PgId group) {
  absl::WriterMutexLock lock(&mu_);
  if (wanted_.size() < kMostWantedGroups) wanted_.insert(group);
}

void GroupTable::WantUnsettled(const std::vector<PgId>& stored) {
  for (const PgId id : stored) {
    const GroupRowPtr row = Current(id).row;
    if (row == nullptr || (!row->activated && !row->IsMember(self()))) Want(id);
  }
}

v1::OwnGroups GroupTable::TakeOwnGroups() {
  v1::OwnGroups own;
  {
    absl::ReaderMutexLock lock(&mu_);
    for (const auto& [id, row] : groups_) {
      if (row->IsMember(self_)) own.add_held(id.value);
    }
  }
  std::sort(own.mutable_held()->begin(), own.mutable_held()->end());
  absl::WriterMutexLock lock(&mu_);
  for (const PgId id : std::exchange(wanted_, {})) own.add_wanted(id.value);
  return own;
}

void GroupTable::SetAiling(std::vector<ServerId> servers) {
  absl::WriterMutexLock lock(&mu_);
  ailing_ = std::move(servers);
}

std::vector<ServerId> GroupTable::ailing() const {
  absl::ReaderMutexLock lock(&mu_);
  return ailing_;
}

Assignment GroupTable::AssignmentOf(const GroupRowPtr& row) const {
  const auto pool = pools_.find(row->pool);
  return {row, RoleIn(*row, self_, incarnation_),
          pool == pools_.end() ? 1 : pool->second.min_active()};
}

Status GroupTable::LeaseStatus() const {
  if (ReplicationBugIs(ReplicationBug::kLeaseNeverEnds)) return OkStatus();
  if (!revoked_.empty()) {
    return Status::Error(ErrorCode::kUnavailable, "server {} is not serving requests: {}", self_,
                         revoked_);
  }
  if (clock_.Now() >= lease_until_) {
    return Status::Error(ErrorCode::kUnavailable, "the lease of server {} has expired", self_);
  }
  return OkStatus();
}

Result<Assignment> GroupTable::CheckLeaseAndEpoch(PgId group, Epoch epoch) const {
  bool behind = false;
  {
    absl::ReaderMutexLock lock(&mu_);
    RETURN_IF_ERROR(LeaseStatus());
    const auto found = groups_.find(group);
    const bool known = found != groups_.end();
    if (known && found->second->epoch == epoch) return AssignmentOf(found->second);
    behind = !known || found->second->epoch < epoch;
  }
  if (behind) WantRefresh();
  return Fail(ErrorCode::kStaleEpoch, "placement group {} epoch {}: {}", group, epoch,
              behind ? "not yet known to this server" : "superseded by a newer epoch");
}

bool GroupTable::WasActiveWithin(PgId group, Duration quiet) const {
  absl::ReaderMutexLock lock(&mu_);
  const Duration lapse = clock_.Now() - lease_until_;
  const bool had_lease = lease_until_ != BootTime() && revoked_.empty();
  if (!had_lease || lapse < Duration::zero() || lapse > quiet) return false;
  const auto found = groups_.find(group);
  if (found == groups_.end() || !found->second->activated) return false;
  const OwnRole role = AssignmentOf(found->second).role;
  return role == OwnRole::kPrimary || role == OwnRole::kReplica;
}

Assignment GroupTable::Current(PgId group) const {
  absl::ReaderMutexLock lock(&mu_);
  const auto found = groups_.find(group);
  return found == groups_.end() ? Assignment{} : AssignmentOf(found->second);
}

Status GroupTable::CheckLease() const {
  absl::ReaderMutexLock lock(&mu_);
  return LeaseStatus();
}

std::optional<ServerLocation> GroupTable::Locate(ServerId server) const {
  absl::ReaderMutexLock lock(&mu_);
  const auto found = servers_.find(server);
  if (found == servers_.end()) return std::nullopt;
  return found->second;
}

std::vector<ServerLocation> GroupTable::Servers() const {
  absl::ReaderMutexLock lock(&mu_);
  std::vector<ServerLocation> locations;
  for (const auto& [id, location] : servers_) locations.push_back(location);
  return locations;
}

std::vector<PgId> GroupTable::GroupsWhere(bool (*wanted)(OwnRole)) const {
  absl::ReaderMutexLock lock(&mu_);
  std::vector<PgId> found;
  for (const auto& [id, group] : groups_) {
    if (wanted(AssignmentOf(group).role)) found.push_back(id);
  }
  std::sort(found.begin(), found.end());
  return found;
}

std::vector<PgId> GroupTable::Led() const {
  return GroupsWhere([](OwnRole role) { return role == OwnRole::kPrimary; });
}

std::vector<PgId> GroupTable::Kept() const {
  return GroupsWhere(
      [](OwnRole role) { return role == OwnRole::kPrimary || role == OwnRole::kReplica; });
}

v1::Settings GroupTable::settings() const {
  absl::ReaderMutexLock lock(&mu_);
  return settings_;
}

Result<ChunkGroups> GroupTable::LocateChunk(const v1::Layout& layout, uint32_t index) const {
  {
    absl::ReaderMutexLock lock(&mu_);
    const auto pool = pools_.find(PoolId(layout.pool()));
    const auto groups = LocateGroups(pool == pools_.end() ? nullptr : &pool->second, layout, index);
    if (groups) return *groups;
  }
  WantRefresh();
  return Fail(ErrorCode::kUnavailable, "generation {} of pool {} is not yet known to this server",
              layout.generation(), layout.pool());
}

std::optional<GroupSet> GroupTable::SetOf(const GroupRow& row) const {
  absl::ReaderMutexLock lock(&mu_);
  const auto pool = pools_.find(row.pool);
  return pool == pools_.end() ? std::nullopt : FindSet(pool->second, row.id);
}

v1::ClusterMap GroupTable::Pools() const {
  v1::ClusterMap map;
  absl::ReaderMutexLock lock(&mu_);
  for (const auto& [id, pool] : pools_) *map.add_pools() = pool;
  return map;
}

void GroupTable::OnChange(std::function<void(const std::vector<PgId>&)> on_change) {
  on_change_ = std::move(on_change);
}

void GroupTable::OnWantRefresh(std::function<void()> refresh) {
  refresh_ = std::move(refresh);
}

void GroupTable::WantRefresh() const {
  if (refresh_) refresh_();
}

}  // namespace cairn
