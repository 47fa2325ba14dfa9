#include "metaserver/reports/health/health.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <string>
#include <utility>

#include "absl/strings/str_join.h"
#include "common/disk_room.h"
#include "common/units.h"
#include "health/item.h"
#include "metaserver/leader/disks/cluster_shape.h"
#include "metaserver/leader/disks/repair_state.h"
#include "metaserver/placement/explain_wait.h"
#include "metaserver/reports/health/ailing_health.h"
#include "metaserver/reports/health/fault_health.h"
#include "metaserver/reports/health/setup_health.h"
#include "metaserver/reports/search/data_risks.h"
#include "metaserver/runtime/chunkserver_disks.h"
#include "rpc/pool_layout.h"

namespace cairn {
namespace {

using Presence = ServerView::Presence;


// Why groups are short of copies: which servers lack in them, and how.
struct Shortage {
  int groups = 0;
  std::map<ServerId, int> down;     // server -> groups that miss it
  std::map<ServerId, int> syncing;  // server -> groups it catches up in
  std::map<ServerId, int> ailing;   // server -> groups that pass it by
  std::map<ServerId, int> slow;     // the same, for its speed
};

struct GroupCounts {
  Shortage reduced;
  Shortage unavailable;
  Shortage starting;
  int last_copy = 0;
  bool lacks_parts = false;
  int lost = 0;
};

void Blame(const v1::PlacementGroup& group, const ServersHealth& servers, Shortage& shortage) {
  ++shortage.groups;
  for (const v1::Member& member : group.members()) {
    const ServerId server(member.server());
    const ServerView view = HealthOf(servers, server).view;
    if (MayServe(member, view) && !member.rebuilds()) continue;
    auto& present = member.passed_by() ? shortage.slow
                    : view.wavers()    ? shortage.ailing
                                       : shortage.syncing;
    (view.presence == Presence::kAlive ? present : shortage.down)[server]++;
  }
}

std::string InGroups(const std::string& what, int groups) {
  return fmt::format("{} ({} {})", what, groups, groups == 1 ? "group" : "groups");
}

std::string Reasons(const Shortage& shortage, const ChunkserverDisks& disks) {
  std::vector<std::string> reasons;
  for (const auto& [server, groups] : shortage.down) {
    reasons.push_back(InGroups(disks.NameOf(server) + " is down", groups));
  }
  for (const auto& [server, groups] : shortage.ailing) {
    reasons.push_back(InGroups(disks.NameOf(server) + " is unreliable", groups));
  }
  for (const auto& [server, groups] : shortage.slow) {
    reasons.push_back(InGroups(disks.NameOf(server) + " is slow", groups));
  }
  for (const auto& [server, groups] : shortage.syncing) {
    reasons.push_back(InGroups(disks.NameOf(server) + " is catching up", groups));
  }
  return absl::StrJoin(reasons, ", ");
}

// Why copies that are missing are not being made, the most frequent reasons first.
std::vector<std::string> Waits(const MapSnapshot& map, const ServersHealth& servers,
                               const ClusterShape& shape) {
  constexpr size_t kMostReasons = 3;
  std::map<std::string, int> counts;
  for (const auto& [id, group] : map.groups) {
    if (JudgeGroup(map, group, servers).condition != GroupCondition::kReduced) continue;
    const std::string why = ExplainWait(shape, group, PolicyOf(map));
    if (!why.empty()) ++counts[why];
  }
  std::vector<std::pair<int, std::string>> order;
  for (const auto& [why, count] : counts) order.emplace_back(-count, why);
  std::sort(order.begin(), order.end());
  std::vector<std::string> waits;
  for (size_t i = 0; i < std::min(order.size(), kMostReasons); ++i) {
    waits.push_back(InGroups(order[i].second, -order[i].first));
  }
  return waits;
}

GroupCounts CountGroups(const MapSnapshot& map, const ServersHealth& servers) {
  GroupCounts counts;
  for (const auto& [id, group] : map.groups) {
    if (group.lost()) {
      if (!group.is_retired()) ++counts.lost;
      continue;
    }
    const auto [condition, serving, wanted] = JudgeGroup(map, group, servers);
    if (condition == GroupCondition::kUnavailable) {
      Blame(group, servers, IsNotUpYet(group, servers) ? counts.starting : counts.unavailable);
    }
    if (condition == GroupCondition::kReduced) Blame(group, servers, counts.reduced);
    if (serving == 1 && IsLastCopy(serving, wanted)) ++counts.last_copy;
    counts.lacks_parts |= group.holds_parts() && serving <= 1;
  }
  return counts;
}

// FileCensus fills in the files of an item that names a risk.
void SetRisk(v1::Risk risk, v1::HealthItem& item) {
  item.mutable_files()->set_risk(risk);
}

void DiagnoseGroups(const MapSnapshot& map, const ServersHealth& servers, const ClusterShape& shape,
                    const ChunkserverDisks& disks, std::vector<v1::HealthItem>& items) {
  const GroupCounts counts = CountGroups(map, servers);
  if (counts.lost > 0) {
    items.push_back(MakeHealthItem(
        HealthCode::kLost, GroupsText(counts.lost),
        "lost when a server was removed with --give-up: 'cairn fsck' lists the files"));
    SetRisk(v1::RISK_GIVEN_UP, items.back());
  }
  if (counts.unavailable.groups > 0) {
    items.push_back(MakeHealthItem(HealthCode::kLost, GroupsText(counts.unavailable.groups),
                                   fmt::format("data is unavailable: no replica is online{}: {}",
                                               counts.lacks_parts ? ", or too few parts" : "",
                                               Reasons(counts.unavailable, disks))));
    SetRisk(v1::RISK_UNREACHABLE, items.back());
  }
  if (counts.starting.groups > 0) {
    items.push_back(MakeHealthItem(HealthCode::kNotUpYet, GroupsText(counts.starting.groups),
                                   "no replica is online yet. The servers are starting, or have "
                                   "not yet reported to a new leader: " +
                                       Reasons(counts.starting, disks)));
    SetRisk(v1::RISK_NOT_UP_YET, items.back());
  }
  if (counts.last_copy > 0) {
    items.push_back(MakeHealthItem(
        HealthCode::kLastCopy, GroupsText(counts.last_copy),
        fmt::format("only one copy is left{}: another failure would make the data unavailable",
                    counts.lacks_parts ? ", or no part to spare" : "")));
    SetRisk(v1::RISK_LAST_COPY, items.back());
  }
  if (counts.reduced.groups > 0) {
    std::vector<std::string> why = Waits(map, servers, shape);
    // Nobody is to blame where a member was let go of and no other was found yet.
    const std::string blamed = Reasons(counts.reduced, disks);
    if (!blamed.empty()) why.insert(why.begin(), blamed);
    items.push_back(MakeHealthItem(HealthCode::kUnderReplicated, GroupsText(counts.reduced.groups),
                                   "redundancy is degraded: " + absl::StrJoin(why, "; ")));
  }
}

// A new leader assumes that disks serve until their leases must have expired. That is no reason to
// call the cluster healthy: after a power cut, none of them may be running.
void DiagnoseUnheard(const MapSnapshot& map, const ServersHealth& servers,
                     const ChunkserverDisks& disks, std::vector<v1::HealthItem>& items) {
  std::vector<ServerId> unheard;
  for (const auto& [server, health] : servers) {
    const bool is_unheard = health.view.presence == Presence::kQuiet && !health.counters.known;
    if (is_unheard && !map.GroupsOfDisk(server).empty()) unheard.push_back(server);
  }
  if (unheard.empty()) return;
  const std::string others =
      unheard.size() > 1 ? fmt::format(" and {} more", unheard.size() - 1) : "";
  items.push_back(MakeHealthItem(HealthCode::kNewLeader, disks.NameOf(unheard.front()) + others,
                                 "no heartbeat has reached the new leader yet"));
}

// A disk reports a part by its stored index.
uint32_t IndexInFile(const MapSnapshot& map, const v1::LostChunk& chunk) {
  const v1::PlacementGroup* group = map.FindGroup(PgId(chunk.group()));
  const v1::Pool* pool = group == nullptr ? nullptr : map.FindPool(PoolId(group->pool()));
  if (pool == nullptr || !pool->has_code()) return chunk.index();
  return GeometryOf(pool->code()).ChunkOfStored(chunk.index());
}

void DiagnoseDamage(const MapSnapshot& map, const ServersHealth& servers,
                    const ChunkserverDisks& disks, std::vector<v1::HealthItem>& items) {
  std::map<std::pair<uint64_t, uint32_t>, ServerId> damaged;
  for (const auto& [server, health] : servers) {
    for (const v1::LostChunk& chunk : health.counters.damaged) {
      damaged.emplace(std::pair(chunk.inode(), IndexInFile(map, chunk)), server);
    }
  }
  for (const auto& [chunk, server] : damaged) {
    items.push_back(MakeHealthItem(
        HealthCode::kLost, fmt::format("inode {} chunk {}", chunk.first, chunk.second),
        fmt::format("no intact replica found, reported by {}", disks.NameOf(server))));
    // The first item names the files of all.
    if (chunk == damaged.begin()->first) SetRisk(v1::RISK_DAMAGED, items.back());
  }
}

void DiagnoseDivergence(const ServersHealth& servers, std::vector<v1::HealthItem>& items) {
  const size_t count = FindDiverged(servers).size();
  if (count == 0) return;
  items.push_back(MakeHealthItem(HealthCode::kReplicasDiverged,
                                 fmt::format("{} chunk{}", count, count == 1 ? "" : "s"),
                                 "reads may return outdated data; see 'cairn scrub diverged'"));
  SetRisk(v1::RISK_DIVERGED, items.back());
}

void DiagnoseRoom(const std::string& name, const ServerCounters& counters,
                  std::vector<v1::HealthItem>& items) {
  const uint64_t total = counters.total_bytes;
  const uint64_t available = std::min(counters.available_bytes, total);
  if (!IsNearFull(total, available)) return;
  const std::string used = counters.short_of_inodes
                               ? "the disk is running out of inodes (each chunk needs one)"
                               : fmt::format("{} MiB free on the disk", available >> 20);
  if (IsFull(total, available)) {
    items.push_back(MakeHealthItem(
        HealthCode::kFull, name, used + ": writes fail with ENOSPC unless other disks have space"));
  } else {
    items.push_back(
        MakeHealthItem(HealthCode::kNearFull, name,
                       used + ": writes are unbuffered and slow unless other disks have space"));
  }
}

int64_t SecondsOf(Duration silence) {
  return std::chrono::duration_cast<std::chrono::seconds>(silence).count();
}

// Empty unless the disk's chunkserver has said why it is away.
std::string FailureOf(const MapSnapshot& map, const ServersHealth& servers,
                      const ClusterShape& shape, ServerId disk) {
  const std::optional<Refusal> refusal = HealthOf(servers, disk).refusal;
  if (!refusal || refusal->kind != Refusal::Kind::kFailed) return "";
  return fmt::format(
      "; disk {} cannot be opened: {}. If it is marked as failed, run 'cairn disk readmit "
      "DIRECTORY' on its host to check it and return it to service. {}",
      disk, refusal->cause, DescribeRemoval(map, servers, shape, disk));
}

// A process is told as one when nothing of it is left; else the disks of it that are away are.
void DiagnoseAway(const MapSnapshot& map, const ServersHealth& servers, const ClusterShape& shape,
                  const ChunkserverDisks& disks, std::vector<v1::HealthItem>& items) {
  for (const auto& [chunkserver, members] : disks.all()) {
    std::vector<ServerId> gone;
    Duration silence = Duration::max();
    for (const ServerId disk : members) {
      const ServerHealth& health = HealthOf(servers, disk);
      if (health.view.presence != Presence::kGone) continue;
      gone.push_back(disk);
      silence = std::min(silence, health.silence);
    }
    if (gone.size() == members.size()) {
      const std::string with = gone.size() == 1 ? "" : fmt::format("{} disks, ", gone.size());
      items.push_back(MakeHealthItem(
          HealthCode::kChunkserverDown, fmt::format("chunkserver {}", chunkserver),
          fmt::format("on {}: {}down for {}{}", map.servers.at(gone.front()).host(), with,
                      DurationInWords(static_cast<uint64_t>(SecondsOf(silence))),
                      FailureOf(map, servers, shape, gone.front()))));
      continue;
    }
    for (const ServerId disk : gone) {
      items.push_back(MakeHealthItem(
          HealthCode::kDiskDown, disks.NameOf(disk),
          fmt::format(
              "on {}: down for {}, while other disks of its chunkserver are up{}",
              map.servers.at(disk).host(),
              DurationInWords(static_cast<uint64_t>(SecondsOf(HealthOf(servers, disk).silence))),
              FailureOf(map, servers, shape, disk))));
    }
  }
}

void DiagnoseDisk(const std::string& name, const ServerCounters& counters,
                  std::vector<v1::HealthItem>& items) {
  if (counters.checksum_errors > 0) {
    items.push_back(MakeHealthItem(
        HealthCode::kChecksumError, name,
        fmt::format("{} blocks failed checksum verification since the chunkserver started",
                    counters.checksum_errors)));
  }
  DiagnoseRoom(name, counters, items);
}

}  // namespace


std::vector<v1::HealthItem> DiagnoseCluster(const MapSnapshot& map, const ServersHealth& servers,
                                            const ClusterShape& shape) {
  // What outdated rows say of disks and groups would only mislead.
  if (std::optional<v1::HealthItem> outdated = DiagnoseOutdatedMetadata(map, servers)) {
    return {*std::move(outdated)};
  }
  std::vector<v1::HealthItem> items;
  const ChunkserverDisks disks(map);
  if (!map.restoring) DiagnoseGroups(map, servers, shape, disks, items);
  if (!map.restoring && items.empty()) DiagnoseUnheard(map, servers, disks, items);
  DiagnoseDivergence(servers, items);
  DiagnoseDamage(map, servers, disks, items);
  DiagnoseDiskFaults(map, servers, items);
  DiagnoseAiling(map, servers, items);
  DiagnoseSetup(map, servers, shape, items);
  DiagnoseAway(map, servers, shape, disks, items);
  if (!map.restoring) DiagnoseCodedPools(shape, items);
  for (const auto& [server, record] : map.servers) {
    DiagnoseDisk(disks.NameOf(server), HealthOf(servers, server).counters, items);
  }
  return items;
}

}  // namespace cairn
