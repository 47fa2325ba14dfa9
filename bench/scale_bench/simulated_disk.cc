#include "bench/scale_bench/simulated_disk.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/cluster_version.h"
#include "common/hash.h"

namespace cairn::bench {
namespace {

constexpr uint32_t kHostsPerRack = 20;
constexpr uint64_t kChunkBytes = 16u << 20;

}  // namespace

uint64_t GroupBytes::Of(uint32_t group) const {
  return mean_ / 1000 * (900 + MixBits(group) % 200);
}

void SimulatedDisk::SumUp() {
  const auto is_active = [](const Member& member) { return member.state == v1::MEMBER_ACTIVE; };
  sums_ = {};
  for (const auto& [id, row] : rows_) {
    sums_.held.push_back(id);
    sums_.stored_bytes += row.is_active ? bytes_.Of(id) : 0;
    if (!row.leads) continue;
    sums_.led_groups += MixBits(id);
    if (!row.is_activated || !std::ranges::all_of(row.members, is_active)) ++sums_.unsettled_groups;
  }
}

void SimulatedDisk::Restart() {
  ++incarnation_;
  map_version_ = 0;
  paging_.reset();
  rows_.clear();
  sums_ = {};
  usage_pacer_ = {};
}

// The names and ids are as long as real ones. Nobody connects to the address.
v1::JoinRequest SimulatedDisk::MakeJoin(uint32_t first_disk_of_host) const {
  v1::JoinRequest request;
  request.set_server(id_);
  request.set_disk_uuid(fmt::format("{:036}", number_));
  request.set_host(fmt::format("storage-{:05}.invalid", host_));
  request.set_rack(fmt::format("rack-{}", host_ / kHostsPerRack));
  request.set_boot_id(fmt::format("{:036}", host_));
  request.mutable_frames()->set_unix_path(fmt::format("/nonexistent/storage-{:05}.sock", host_));
  request.mutable_frames()->set_boot_id(request.boot_id());
  request.set_incarnation(incarnation_);
  request.set_chunkserver(first_disk_of_host);
  request.set_max_cluster_version(kMaxClusterVersion);
  return request;
}

v1::HeartbeatRequest SimulatedDisk::MakeHeartbeat(BootTime now) {
  v1::HeartbeatRequest request;
  request.set_server(id_);
  request.set_incarnation(incarnation_);
  request.set_map_version(map_version_);
  request.set_max_cluster_version(kMaxClusterVersion);
  request.set_fences_known(fences_known_);
  request.set_fences_finished(fences_known_);
  request.set_token_key_known(token_key_known_);
  request.set_takes_speed_tests(true);
  request.mutable_time()->set_seconds(SystemClock().WallNow().seconds);
  request.mutable_activity()->set_interval_ms(500);
  request.mutable_scrub()->set_total_bytes(total_bytes_);
  v1::OwnGroups& own = *request.mutable_own_groups();
  if (paging_) own.set_after(paging_->first);
  own.mutable_held()->Add(sums_.held.begin(), sums_.held.end());
  request.set_stored_bytes(stored_bytes());
  request.set_total_bytes(total_bytes_);
  request.set_available_bytes(total_bytes_ - std::min(total_bytes_, stored_bytes()));
  request.set_omits_usage(usage_pacer_.Omits(sums_.led_groups, now));
  if (request.omits_usage()) return request;
  for (const auto& [id, row] : rows_) {
    if (!row.leads) continue;
    v1::GroupUsage& usage = *request.add_usage();
    usage.set_group(id);
    usage.set_bytes(bytes_.Of(id));
    usage.set_chunks(usage.bytes() / kChunkBytes);
  }
  return request;
}

bool SimulatedDisk::TakeHeartbeat(const v1::HeartbeatResponse& response) {
  usage_pacer_.NoteAnswer(response);
  fences_known_ = response.last_fence();
  for (const v1::TokenKey& key : response.token_keys()) token_key_known_ = key.id();
  const v1::ClusterMap& page = response.changes();
  TakeRows(page, SystemClock().Now());
  const auto earlier = std::exchange(paging_, std::nullopt);
  const uint64_t version = earlier ? earlier->second : page.version();
  if (page.has_next()) paging_.emplace(page.next().group(), version);
  if (!page.has_next()) map_version_ = version;
  return !earlier && !paging_;
}

void SimulatedDisk::TakeRows(const v1::ClusterMap& map, BootTime now) {
  for (const v1::PlacementGroup& group : map.groups()) {
    Row row{group.epoch(), group.activated_epoch() == group.epoch(), false, false, now, {}};
    const auto known = rows_.find(group.id());
    if (known != rows_.end() && std::pair(row.epoch, row.is_activated) <=
                                    std::pair(known->second.epoch, known->second.is_activated)) {
      continue;
    }
    bool is_member = false;
    bool has_primary = false;
    for (const v1::Member& member : group.members()) {
      row.members.push_back({member.server(), member.state()});
      const bool is_active = member.state() == v1::MEMBER_ACTIVE;
      if (member.server() == id_) {
        is_member = true;
        row.is_active = is_active && member.incarnation() == incarnation_;
        row.leads = row.is_active && !has_primary;
      }
      has_primary = has_primary || is_active;
    }
    if (is_member) rows_[group.id()] = std::move(row);
    if (!is_member) rows_.erase(group.id());
  }
  if (!map.groups().empty()) SumUp();
}

v1::ActivateGroupsRequest SimulatedDisk::MakeActivations() const {
  v1::ActivateGroupsRequest request;
  request.set_reporter(id_);
  for (const auto& [id, row] : rows_) {
    if (!row.leads || row.is_activated) continue;
    v1::ActivateGroupsRequest::Group& group = *request.add_groups();
    group.set_group(id);
    group.set_epoch(row.epoch);
    for (const Member& member : row.members) {
      if (member.state == v1::MEMBER_LEAVING) group.add_heard(member.server);
    }
  }
  return request;
}

std::vector<v1::MemberSyncedRequest> SimulatedDisk::MakeSyncs(
    BootTime begun_before, const std::function<uint64_t(uint32_t)>& incarnation_of) const {
  std::vector<v1::MemberSyncedRequest> requests;
  for (const auto& [id, row] : rows_) {
    if (!row.leads || !row.is_activated || row.since > begun_before) continue;
    const auto member = std::ranges::find_if(row.members, [&](const Member& each) {
      return each.state == v1::MEMBER_SYNCING && incarnation_of(each.server) != 0;
    });
    if (member == row.members.end()) continue;
    v1::MemberSyncedRequest& request = requests.emplace_back();
    request.set_reporter(id_);
    request.set_group(id);
    request.set_epoch(row.epoch);
    request.set_member(member->server);
    request.set_member_incarnation(incarnation_of(member->server));
  }
  return requests;
}

}  // namespace cairn::bench
