#include "metaserver/reports/overview/cluster_metrics.h"

#include <map>
#include <string>

#include "absl/strings/ascii.h"
#include "common/printable.h"

namespace cairn {
namespace {

// Adds gauges that share their labels.
class Gauges {
 public:
  explicit Gauges(Scrape& scrape, MetricLabels labels = {})
      : scrape_(scrape), labels_(std::move(labels)) {}

  template <typename Number>
  void Add(const std::string& name, const std::string& help, Number value) const {
    scrape_.AddGauge(name, help, static_cast<double>(value), labels_);
  }

 private:
  Scrape& scrape_;
  const MetricLabels labels_;
};

void AddRaftMetrics(const v1::Overview& overview, Scrape& scrape) {
  const v1::ListMetaserversResponse& self = overview.group();
  const Gauges own(scrape);
  own.Add("cairn_raft_is_leader", "1 if this metaserver is the leader.", overview.led());
  own.Add("cairn_raft_term", "Current Raft term; increases with every election.", self.term());
  own.Add("cairn_raft_commit_index", "Index of the last committed log entry.", self.commit_index());
  own.Add("cairn_raft_applied_index", "Index of the last applied log entry.", self.applied_index());
  own.Add("cairn_metadata_disk_size_bytes", "Capacity of the metadata disk.",
          self.disk_total_bytes());
  own.Add("cairn_metadata_disk_available_bytes", "Free space on the metadata disk.",
          self.disk_available_bytes());
}

void AddHealthMetrics(const v1::Overview& overview, Scrape& scrape) {
  std::map<MetricLabels, int> counts;
  for (const auto& item : overview.health()) {
    ++counts[{{"code", item.code()}, {"severity", item.severity()}}];
  }
  for (const auto& [labels, count] : counts) {
    Gauges(scrape, labels).Add("cairn_health_items", "Number of problems by health code.", count);
  }
}

void AddSlowMetric(const v1::ChunkserverStatus& disk, Scrape& scrape) {
  const v1::SlowFinding& slow = disk.slow();
  if (!disk.up() || slow.peers() == 0) return;
  const char* measure = slow.measure() == v1::SPEED_LINK    ? "link"
                        : slow.measure() == v1::SPEED_READS ? "reads"
                                                            : "flushes";
  const Gauges gauges(
      scrape,
      {{"disk", std::to_string(disk.server())}, {"host", disk.host()}, {"measure", measure}});
  gauges.Add("cairn_disk_slow_ratio", "Speed of a slow disk relative to its peers.",
             static_cast<double>(slow.own()) / static_cast<double>(slow.peers()));
}

void AddDiskMetrics(const v1::GetStatusResponse& status, Scrape& scrape) {
  for (const v1::ChunkserverStatus& each : status.chunkservers()) {
    const Gauges disk(
        scrape,
        {{"disk", std::to_string(each.server())}, {"host", each.host()}, {"rack", each.rack()}});
    disk.Add("cairn_disk_up", "1 if the disk sends heartbeats to the leader.", each.up());
    disk.Add("cairn_disk_size_bytes", "Capacity of the disk.", each.total_bytes());
    disk.Add("cairn_disk_available_bytes", "Free space on the disk.", each.available_bytes());
    disk.Add("cairn_disk_stored_bytes", "Chunk data stored on the disk.", each.stored_bytes());
    AddSlowMetric(each, scrape);
  }
}

void AddLatencyGauges(const Gauges& gauges, const std::string& prefix, const std::string& calls,
                      const v1::CallLatency& latency) {
  const auto seconds = [](uint64_t microseconds) {
    return static_cast<double>(microseconds) / 1e6;
  };
  const std::string recent = " latency of " + calls + " in the last second; 0 if none completed.";
  gauges.Add(prefix + "_latency_mean_seconds", "Mean" + recent, seconds(latency.mean_us()));
  gauges.Add(prefix + "_latency_p99_seconds", "99th percentile" + recent,
             seconds(latency.p99_us()));
  gauges.Add(prefix + "_waiting_calls", "Number of " + calls + " in progress.",
             latency.waiting_calls());
  gauges.Add(prefix + "_oldest_wait_seconds", "Age of the oldest of the " + calls + " in progress.",
             seconds(latency.oldest_wait_us()));
}

void AddLatencyMetrics(const v1::GetActivityResponse& activity, Scrape& scrape) {
  for (const v1::MountActivity& mount : activity.mounts()) {
    if (!mount.has_latency()) continue;
    const Gauges gauges(scrape, {{"session", std::to_string(mount.session())},
                                 {"host", Printable(mount.host())},
                                 {"mount_point", Printable(mount.mount_point())}});
    AddLatencyGauges(gauges, "cairn_mount", "file system calls", mount.latency());
  }
  for (const v1::DiskActivity& disk : activity.disks()) {
    if (!disk.has_latency()) continue;
    const Gauges gauges(scrape, {{"disk", std::to_string(disk.disk())}, {"host", disk.host()}});
    AddLatencyGauges(gauges, "cairn_disk", "storage operations", disk.latency());
  }
}

void AddRedundancyMetrics(const v1::Overview& overview, Scrape& scrape) {
  for (const v1::RedundancyCell& cell : overview.redundancy()) {
    const Gauges copies(scrape, {{"wanted", std::to_string(cell.wanted())},
                                 {"present", std::to_string(cell.present())}});
    copies.Add("cairn_placement_groups", "Placement groups by target and available copies.",
               cell.groups());
    copies.Add("cairn_data_bytes", "Logical data size by target and available copies.",
               cell.bytes());
  }
  uint64_t only_copy_bytes = 0;
  for (const v1::DiskRisk& risk : overview.risks()) only_copy_bytes += risk.only_copy_bytes();
  const v1::RepairRecord& repair = overview.status().repair();
  const bool repairing = repair.has_started() && !repair.has_ended();
  const Gauges cluster(scrape);
  cluster.Add("cairn_only_copy_bytes", "Data with only one available copy.", only_copy_bytes);
  cluster.Add("cairn_repair_remaining_bytes", "Data remaining to be repaired.",
              repairing ? repair.total_bytes() - repair.done_bytes() : 0);
  cluster.Add("cairn_repair_remaining_seconds", "Estimated repair time remaining; 0 if unknown.",
              repair.seconds_left());
}

void AddQuotaMetrics(const v1::RoomUse& room, Scrape& scrape) {
  Gauges(scrape).Add("cairn_quotas", "Number of directory, user and group quotas.",
                     room.quota_count());
  for (const v1::QuotaStatus& quota : room.quotas()) {
    const v1::QuotaSubject& subject = quota.subject();
    const Gauges gauges(
        scrape, {{"kind", absl::AsciiStrToLower(v1::QuotaSubject::Kind_Name(subject.kind()))},
                 {"id", std::to_string(subject.id())},
                 {"path", subject.path()}});
    gauges.Add("cairn_quota_used_ratio", "Quota usage as a fraction of the nearest limit.",
               quota.fullness());
    gauges.Add("cairn_quota_used_bytes", "Allocated bytes charged to a quota.",
               quota.used().bytes());
    gauges.Add("cairn_quota_used_inodes", "Inodes charged to a quota.", quota.used().inodes());
  }
}

void AddQueueMetrics(const v1::Overview& overview, Scrape& scrape) {
  Gauges(scrape).Add("cairn_queues", "Number of job queues.", overview.queue_count());
  for (const v1::QueueStatus& queue : overview.queues()) {
    const std::string id = std::to_string(queue.inode());
    for (const auto& [state, count] : {std::pair("ready", queue.ready()),
                                       {"taken", queue.taken()},
                                       {"delayed", queue.delayed()},
                                       {"writing", queue.writing()},
                                       {"dead", queue.dead()}}) {
      Gauges(scrape, {{"id", id}, {"path", queue.path()}, {"state", state}})
          .Add("cairn_queue_jobs", "Number of jobs by queue and state.", count);
    }
    Gauges(scrape, {{"id", id}, {"path", queue.path()}})
        .Add("cairn_queue_oldest_seconds", "Age of the next ready job in a queue.",
             queue.oldest_seconds());
  }
}

void AddMirrorMetrics(const v1::Overview& overview, Scrape& scrape) {
  for (const v1::MirrorStatus& mirror : overview.mirrors()) {
    const std::string id = std::to_string(mirror.directory());
    Gauges(scrape, {{"id", id}, {"path", mirror.path()}, {"mirror", mirror.name()}})
        .Add("cairn_mirror_age_seconds", "Age of a mirror's last good backup.",
             mirror.age_seconds());
  }
}

}  // namespace

void AddMetaserverMetrics(const v1::Overview& overview, Scrape& scrape) {
  AddRaftMetrics(overview, scrape);
  AddHealthMetrics(overview, scrape);
  if (!overview.led()) return;
  const v1::GetStatusResponse& status = overview.status();
  const Gauges cluster(scrape);
  cluster.Add("cairn_inodes", "Number of files, directories and links.", status.inodes());
  cluster.Add("cairn_file_bytes", "Total size of all files.", status.file_bytes());
  cluster.Add("cairn_trash_entries", "Number of entries in the trash.", status.trash().entries());
  cluster.Add("cairn_trash_bytes", "Size of the trash before replication.", status.trash().bytes());
  cluster.Add("cairn_mounts", "Number of mounts with a session.", status.sessions_size());
  AddDiskMetrics(status, scrape);
  AddLatencyMetrics(overview.activity(), scrape);
  AddRedundancyMetrics(overview, scrape);
  if (overview.has_room()) AddQuotaMetrics(overview.room(), scrape);
  AddQueueMetrics(overview, scrape);
  AddMirrorMetrics(overview, scrape);
}

}  // namespace cairn
