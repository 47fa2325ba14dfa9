#include "metaserver/reports/health/disk_status.h"

#include <chrono>
#include <cstdint>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "metaserver/placement/chunkserver_of.h"

namespace cairn {
namespace {

// What the groups of one disk add up to.
struct DiskTally {
  uint32_t active_groups = 0;
  uint32_t syncing_groups = 0;
  uint32_t primary_groups = 0;
  uint64_t stored_bytes = 0;
};
using DiskTallies = absl::flat_hash_map<uint32_t, DiskTally>;

// The key is a group and the disk that has reported its size. A former primary may still do so.
using ReportedBytes = absl::flat_hash_map<std::pair<uint32_t, uint32_t>, uint64_t>;

uint64_t WholeMilliseconds(Duration duration) {
  return static_cast<uint64_t>(duration / std::chrono::milliseconds(1));
}

ReportedBytes CollectReportedBytes(const MapSnapshot& map, const ServersHealth& servers) {
  ReportedBytes reported;
  reported.reserve(map.groups.size());
  for (const auto& [reporter, health] : servers) {
    for (const v1::GroupUsage& usage : health.counters.usage) {
      reported[{usage.group(), reporter.value}] = usage.bytes();
    }
  }
  return reported;
}

// Every active member holds as many bytes as the primary reports.
void TallyMembers(const v1::PlacementGroup& group, const ReportedBytes& reported,
                  DiskTallies& tallies) {
  uint64_t bytes = 0;
  if (const v1::Member* primary = PrimaryOf(group)) {
    ++tallies[primary->server()].primary_groups;
    const auto found = reported.find(std::pair(group.id(), primary->server()));
    if (found != reported.end()) bytes = found->second;
  }
  for (const v1::Member& member : group.members()) {
    DiskTally& tally = tallies[member.server()];
    const bool is_active = member.state() == v1::MEMBER_ACTIVE;
    ++(is_active ? tally.active_groups : tally.syncing_groups);
    if (is_active) tally.stored_bytes += bytes;
  }
}

void CountGroup(GroupCondition condition, v1::GetStatusResponse& response) {
  response.set_groups(response.groups() + 1);
  switch (condition) {
    case GroupCondition::kFull:
      return response.set_full_groups(response.full_groups() + 1);
    case GroupCondition::kReduced:
      return response.set_reduced_groups(response.reduced_groups() + 1);
    case GroupCondition::kUnavailable:
      return response.set_unavailable_groups(response.unavailable_groups() + 1);
  }
}

void DescribeDisk(const v1::ServerRecord& record, const ServerHealth& health,
                  const DiskTally& tally, v1::ChunkserverStatus& status) {
  status.set_server(record.id());
  status.set_host(record.host());
  *status.mutable_frames() = record.frames();
  status.set_up(health.view.presence == ServerView::Presence::kAlive);
  status.set_silent_ms(WholeMilliseconds(health.silence));
  status.set_hung_ms(health.view.hung ? health.counters.hung_ms : 0);
  status.set_probation_ms(WholeMilliseconds(health.view.probation));
  if (health.slow) *status.mutable_slow() = *health.slow;
  status.set_total_bytes(health.counters.total_bytes);
  status.set_available_bytes(health.counters.available_bytes);
  status.set_stored_bytes(tally.stored_bytes);
  status.set_checksum_errors(health.counters.checksum_errors);
  status.set_adopted_blocks(health.counters.adopted_blocks);
  status.set_active_groups(tally.active_groups);
  status.set_syncing_groups(tally.syncing_groups);
  status.set_primary_groups(tally.primary_groups);
  status.set_state(record.state());
  *status.mutable_maintenance_until() = record.maintenance_until();
  status.set_rack(record.rack());
  status.set_disk_class(record.disk_class());
  status.set_max_cluster_version(health.counters.max_cluster_version);
  status.set_chunkserver(ChunkserverOf(record).value);
  status.set_disk_uuid(record.disk_uuid());
  *status.mutable_scrub() = health.counters.scrub;
  status.set_damaged_chunks(static_cast<uint32_t>(health.counters.damaged.size()));
  status.set_diverged_chunks(static_cast<uint32_t>(health.counters.diverged.size()));
}

}  // namespace

// The groups are visited once and in order, because a large map does not fit a processor's cache.
void DescribeDisksAndGroups(const MapSnapshot& map, const ServersHealth& servers,
                            v1::GetStatusResponse& response) {
  const ReportedBytes reported = CollectReportedBytes(map, servers);
  DiskTallies tallies;
  for (const auto& [id, group] : map.groups) {
    if (group.is_retired()) continue;
    CountGroup(JudgeGroup(map, group, servers).condition, response);
    // What is left of a lost group serves nobody.
    if (!group.lost()) TallyMembers(group, reported, tallies);
  }
  for (const auto& [id, record] : map.servers) {
    DescribeDisk(record, servers.at(id), tallies[id.value], *response.add_chunkservers());
  }
}

}  // namespace cairn
