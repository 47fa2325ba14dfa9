#include "metaserver/runtime/map_cache.h"

#include <algorithm>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/schema.h"

namespace cairn {
namespace {

using NamedDisks = absl::InlinedVector<ServerId, 8>;
using MapResult = Result<std::shared_ptr<const MapSnapshot>>;

NamedDisks DisksNamedBy(const v1::PlacementGroup* group) {
  NamedDisks disks;
  if (group == nullptr) return disks;
  for (const auto* members : {&group->members(), &group->activated()}) {
    for (const v1::Member& member : *members) {
      const ServerId disk(member.server());
      if (std::ranges::count(disks, disk) == 0) disks.push_back(disk);
    }
  }
  return disks;
}

// `next` is null if the group goes.
void IndexGroup(PgId id, const v1::PlacementGroup* next, MapSnapshot& map) {
  const NamedDisks before = DisksNamedBy(map.FindGroup(id));
  const NamedDisks after = DisksNamedBy(next);
  for (const ServerId disk : before) {
    if (std::ranges::count(after, disk) == 0) std::erase(map.groups_by_disk[disk], id);
    map.groups_by_disk.SetVersion(disk, map.version);
  }
  for (const ServerId disk : after) {
    if (std::ranges::count(before, disk) > 0) continue;
    std::vector<PgId>& groups = map.groups_by_disk[disk];
    groups.insert(std::ranges::lower_bound(groups, id), id);
    map.groups_by_disk.SetVersion(disk, map.version);
  }
}

void TakeState(const v1::StateRecord& state, MapSnapshot& map) {
  map.next_server = state.next_server();
  map.restoring = state.has_restore();
  map.restore = state.restore();
  map.newer_disk = state.newer_disk();
  map.cluster_id = state.cluster_id();
  map.version = state.map_version();
  map.cluster_version = ClusterVersionFrom(state.cluster_version());
}

template <typename Row, typename Take>
Status ParseAndTake(std::string_view key, std::string_view value, const Take& take) {
  Row row;
  RETURN_IF_ERROR(ParseRow(key, value, row));
  take(std::move(row));
  return OkStatus();
}

// Rows that are not part of the map are passed over.
Status PutMapRow(std::string_view key, std::string_view value, MapSnapshot& map) {
  if (key.starts_with(schema::kGroupPrefix)) {
    return ParseAndTake<v1::PlacementGroup>(key, value,
                                            [&](auto row) { map.PutGroup(std::move(row)); });
  }
  if (key.starts_with(schema::kServerPrefix)) {
    return ParseAndTake<v1::ServerRecord>(key, value,
                                          [&](auto row) { map.PutServer(std::move(row)); });
  }
  if (key.starts_with(schema::kPoolPrefix)) {
    return ParseAndTake<v1::Pool>(key, value,
                                  [&](const auto& row) { map.pools[PoolId(row.id())] = row; });
  }
  return key == schema::SettingsKey() ? ParseRow(key, value, map.settings) : OkStatus();
}

void EraseMapRow(std::string_view key, MapSnapshot& map) {
  // These keys are a letter and a big-endian id.
  uint32_t id = 0;
  for (const char byte : key.substr(1, sizeof(id))) id = id << 8 | static_cast<uint8_t>(byte);
  if (key.starts_with(schema::kGroupPrefix)) map.EraseGroup(PgId(id));
  if (key.starts_with(schema::kServerPrefix)) map.servers.erase(ServerId(id));
  if (key.starts_with(schema::kPoolPrefix)) map.pools.erase(PoolId(id));
  if (key == schema::SettingsKey()) map.settings.Clear();
}

// Servers come before groups, so that a new address finds no neighbours to tell.
MapResult LoadMap(const ReadView& view) {
  auto map = std::make_shared<MapSnapshot>();
  ASSIGN_OR_RETURN(const auto state, LoadRow<v1::StateRecord>(view, schema::StateKey()));
  if (state) TakeState(*state, *map);
  ASSIGN_OR_RETURN(const auto settings, LoadRow<v1::Settings>(view, schema::SettingsKey()));
  if (settings) map->settings = *settings;
  for (const auto prefix : {schema::kPoolPrefix, schema::kServerPrefix, schema::kGroupPrefix}) {
    Status parsed;
    RETURN_IF_ERROR(view.Scan(prefix, prefix, [&](std::string_view key, std::string_view value) {
      parsed = PutMapRow(key, value, *map);
      return parsed.ok();
    }));
    RETURN_IF_ERROR(parsed);
  }
  return map;
}

MapResult WithChanges(const MapSnapshot& before, const RowChanges& rows) {
  auto map = std::make_shared<MapSnapshot>(before);
  if (const auto row = rows.find(schema::StateKey()); row != rows.end()) {
    const std::string value = row->second.value_or("");
    RETURN_IF_ERROR(ParseAndTake<v1::StateRecord>(
        row->first, value, [&](const v1::StateRecord& state) { TakeState(state, *map); }));
  }
  for (const auto& [key, value] : rows) {
    if (value) RETURN_IF_ERROR(PutMapRow(key, *value, *map));
    if (!value) EraseMapRow(key, *map);
  }
  return map;
}

}  // namespace

void MapSnapshot::PutGroup(v1::PlacementGroup group) {
  const PgId id(group.id());
  IndexGroup(id, &group, *this);
  const v1::PlacementGroup* before = FindGroup(id);
  power_losses += group.power_lost_epoch() - (before == nullptr ? 0 : before->power_lost_epoch());
  groups.SetVersion(id, group.changed_at());
  groups.Put(id, std::move(group));
}

void MapSnapshot::EraseGroup(PgId id) {
  IndexGroup(id, nullptr, *this);
  groups.erase(id);
}

void MapSnapshot::PutServer(v1::ServerRecord record) {
  const ServerId id(record.id());
  const v1::ServerRecord* before = FindServer(id);
  const bool has_moved = before == nullptr || AddressOf(*before).SerializeAsString() !=
                                                  AddressOf(record).SerializeAsString();
  servers.Put(id, std::move(record));
  if (!has_moved) return;
  servers.SetVersion(id, version);
  groups_by_disk.SetVersion(id, version);
  for (const PgId group : GroupsOfDisk(id)) {
    for (const ServerId disk : DisksNamedBy(FindGroup(group))) {
      groups_by_disk.SetVersion(disk, version);
    }
  }
}

v1::ServerAddress MapSnapshot::AddressOf(const v1::ServerRecord& record) {
  v1::ServerAddress address;
  address.set_server(record.id());
  *address.mutable_frames() = record.frames();
  address.set_incarnation(record.incarnation());
  address.set_scrub_order(record.scrub_order());
  address.set_rack(record.rack());
  return address;
}

const v1::Pool* MapSnapshot::FindPool(PoolId id) const {
  const auto found = id.value == 0 ? pools.begin() : pools.find(id);
  return found == pools.end() ? nullptr : &found->second;
}

std::span<const PgId> MapSnapshot::GroupsOfDisk(ServerId disk) const {
  const std::vector<PgId>* found = groups_by_disk.Find(disk);
  return found == nullptr ? std::span<const PgId>() : *found;
}

uint32_t MapSnapshot::CopiesOf(const v1::PlacementGroup& group) const {
  const v1::Pool* pool = FindPool(PoolId(group.pool()));
  return pool == nullptr ? 0 : pool->copies();
}

MapResult MapCache::Get() const {
  absl::ReaderMutexLock lock(&mu_);
  return snapshot_;
}

// `before` keeps the old map, so that it is not freed under the lock.
void MapCache::Update(const RowChanges* rows) {
  const MapResult before = Get();
  MapResult next = before;
  if (rows == nullptr || !before.has_value()) next = LoadMap(*state_.View());
  if (rows != nullptr && next.has_value()) next = WithChanges(**next, *rows);
  absl::MutexLock lock(&mu_);
  snapshot_ = std::move(next);
}

}  // namespace cairn
