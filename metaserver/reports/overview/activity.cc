#include "metaserver/reports/overview/activity.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "metaserver/reports/search/file_paths.h"
#include "monitoring/activity_counter.h"
#include "namespace/rows/rows.h"
#include "rpc/activity_load.h"

namespace cairn {
namespace {

constexpr size_t kMaxListedDirectories = 50;
constexpr int kMaxLoadedInodes = 20000;

using RatesByDirectory = std::vector<std::pair<InodeId, v1::ActivityRates>>;

void SubtractRates(const v1::ActivityRates& part, v1::ActivityRates& rates) {
  rates.set_operations_per_second(
      std::max(0.0, rates.operations_per_second() - part.operations_per_second()));
  rates.set_read_bytes_per_second(
      std::max(0.0, rates.read_bytes_per_second() - part.read_bytes_per_second()));
  rates.set_written_bytes_per_second(
      std::max(0.0, rates.written_bytes_per_second() - part.written_bytes_per_second()));
}

RatesByDirectory BusiestDirectories(const ReadView& view, const MountReports& reports) {
  std::map<InodeId, v1::ActivityRates> rates;
  int loaded = 0;
  for (const auto& [session, report] : reports) {
    for (const v1::InodeActivity& each : report.inodes()) {
      if (++loaded > kMaxLoadedInodes) break;
      const Result<v1::InodeRecord> inode = LoadInode(view, InodeId(each.inode()));
      if (!inode) continue;
      const InodeId directory(IsDirectory(*inode) ? each.inode() : inode->parent());
      AddRates(each.counts(), report.interval_ms(), rates[directory]);
    }
  }
  RatesByDirectory busiest(rates.begin(), rates.end());
  std::stable_sort(busiest.begin(), busiest.end(), [](const auto& a, const auto& b) {
    return ActivityLoad(a.second) > ActivityLoad(b.second);
  });
  busiest.resize(std::min(busiest.size(), kMaxListedDirectories));
  return busiest;
}

void FillMount(const v1::ActivityReport& report, v1::MountActivity& mount) {
  mount.set_version(report.version());
  AddRates(report.recent(), report.interval_ms(), *mount.mutable_rates());
  if (const auto latency = LatencyOf(report)) *mount.mutable_latency() = *latency;
  mount.set_operations(report.total().operations());
  mount.set_read_bytes(report.total().read_bytes());
  mount.set_written_bytes(report.total().written_bytes());
}

}  // namespace

v1::ActivityRates TotalRates(const MountReports& reports) {
  v1::ActivityRates total;
  for (const auto& [session, report] : reports) {
    AddRates(report.recent(), report.interval_ms(), total);
  }
  return total;
}

v1::GetActivityResponse ListActivity(const v1::GetStatusResponse& status,
                                     const MountReports& reports, const ServersHealth& servers) {
  v1::GetActivityResponse activity;
  *activity.mutable_total() = TotalRates(reports);
  for (const v1::SessionStatus& session : status.sessions()) {
    v1::MountActivity& mount = *activity.add_mounts();
    mount.set_session(session.session());
    mount.set_host(session.host());
    mount.set_mount_point(session.mount_point());
    const auto report = reports.find(SessionId(session.session()));
    FillMount(report != reports.end() ? report->second : v1::ActivityReport(), mount);
  }
  for (const v1::ChunkserverStatus& server : status.chunkservers()) {
    v1::DiskActivity& disk = *activity.add_disks();
    disk.set_disk(server.server());
    disk.set_host(server.host());
    v1::ActivityRates& rates = *disk.mutable_rates();
    const auto health = servers.find(ServerId(server.server()));
    if (!server.up() || health == servers.end()) continue;
    const v1::ActivityReport& report = health->second.counters.activity;
    AddRates(report.recent(), report.interval_ms(), rates);
    if (const auto latency = LatencyOf(report)) *disk.mutable_latency() = *latency;
  }
  return activity;
}

void AddDirectoryActivity(const ReadView& view, const MountReports& reports,
                          v1::GetActivityResponse& activity) {
  const RatesByDirectory busiest = BusiestDirectories(view, reports);
  std::set<InodeId> directories;
  for (const auto& [directory, rates] : busiest) directories.insert(directory);
  std::map<InodeId, std::string> paths = FindPaths(view, directories);
  v1::ActivityRates rest = TotalRates(reports);
  for (const auto& [directory, rates] : busiest) {
    if (paths[directory].empty()) continue;
    v1::DirectoryActivity& row = *activity.add_directories();
    row.set_path(paths[directory]);
    *row.mutable_rates() = rates;
    SubtractRates(rates, rest);
  }
  if (rest.operations_per_second() >= 0.5) *activity.add_directories()->mutable_rates() = rest;
}

}  // namespace cairn
