#include "metaserver/dashboard/cluster_metrics.h"

#include <map>
#include <string>

#include "absl/strings/ascii.h"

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
  own.Add("cairn_raft_is_leader", "1 if this metaserver leads.", overview.led());
  own.Add("cairn_raft_term", "The term, which grows with every election.", self.term());
  own.Add("cairn_raft_commit_index", "The last entry known to be committed.", self.commit_index());
  own.Add("cairn_raft_applied_index", "The last entry that is applied.", self.applied_index());
  own.Add("cairn_metadata_disk_size_bytes", "The size of this metaserver's disk.",
          self.disk_total_bytes());
  own.Add("cairn_metadata_disk_available_bytes", "The room that is left for metadata.",
          self.disk_available_bytes());
}

void AddHealthMetrics(const v1::Overview& overview, Scrape& scrape) {
  std::map<MetricLabels, int> counts;
  for (const auto& item : overview.health()) {
    ++counts[{{"code", item.code()}, {"severity", item.severity()}}];
  }
  for (const auto& [labels, count] : counts) {
    Gauges(scrape, labels).Add("cairn_health_items", "The problems with a health code.", count);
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
  gauges.Add("cairn_disk_slow_ratio", "The speed of a slow disk, divided by that of its peers.",
             static_cast<double>(slow.own()) / static_cast<double>(slow.peers()));
}

void AddDiskMetrics(const v1::GetStatusResponse& status, Scrape& scrape) {
  for (const v1::ChunkserverStatus& each : status.chunkservers()) {
    const Gauges disk(
        scrape,
        {{"disk", std::to_string(each.server())}, {"host", each.host()}, {"rack", each.rack()}});
    disk.Add("cairn_disk_up", "1 if the leader hears the disk.", each.up());
    disk.Add("cairn_disk_size_bytes", "The size of the disk.", each.total_bytes());
    disk.Add("cairn_disk_available_bytes", "The room left on the disk.", each.available_bytes());
    disk.Add("cairn_disk_stored_bytes", "The bytes of chunks on the disk.", each.stored_bytes());
    AddSlowMetric(each, scrape);
  }
}

void AddRedundancyMetrics(const v1::Overview& overview, Scrape& scrape) {
  for (const v1::RedundancyCell& cell : overview.redundancy()) {
    const Gauges copies(scrape, {{"wanted", std::to_string(cell.wanted())},
                                 {"present", std::to_string(cell.present())}});
    copies.Add("cairn_placement_groups", "Placement groups by their copies.", cell.groups());
    copies.Add("cairn_data_bytes", "Data by its copies, counted once.", cell.bytes());
  }
  uint64_t only_copy_bytes = 0;
  for (const v1::DiskRisk& risk : overview.risks()) only_copy_bytes += risk.only_copy_bytes();
  const v1::RepairRecord& repair = overview.status().repair();
  const bool repairing = repair.has_started() && !repair.has_ended();
  const Gauges cluster(scrape);
  cluster.Add("cairn_only_copy_bytes", "Data that one more failure can take.", only_copy_bytes);
  cluster.Add("cairn_repair_remaining_bytes", "What the repair has yet to copy.",
              repairing ? repair.total_bytes() - repair.done_bytes() : 0);
  cluster.Add("cairn_repair_remaining_seconds", "The repair's time left; 0 if it is not known.",
              repair.seconds_left());
}

void AddQuotaMetrics(const v1::RoomUse& room, Scrape& scrape) {
  Gauges(scrape).Add("cairn_quotas", "Directories, users and groups that have a quota.",
                     room.quota_count());
  for (const v1::QuotaStatus& quota : room.quotas()) {
    const v1::QuotaSubject& subject = quota.subject();
    const Gauges gauges(
        scrape, {{"kind", absl::AsciiStrToLower(v1::QuotaSubject::Kind_Name(subject.kind()))},
                 {"id", std::to_string(subject.id())},
                 {"path", subject.path()}});
    gauges.Add("cairn_quota_used_ratio", "The use of a quota, divided by its nearest limit.",
               quota.fullness());
    gauges.Add("cairn_quota_used_bytes", "The allocated bytes that count for a quota.",
               quota.used().bytes());
    gauges.Add("cairn_quota_used_inodes", "The inodes that count for a quota.",
               quota.used().inodes());
  }
}

void AddQueueMetrics(const v1::Overview& overview, Scrape& scrape) {
  Gauges(scrape).Add("cairn_queues", "Directories that are queues.", overview.queue_count());
  for (const v1::QueueStatus& queue : overview.queues()) {
    const std::string id = std::to_string(queue.inode());
    for (const auto& [state, count] : {std::pair("ready", queue.ready()),
                                       {"taken", queue.taken()},
                                       {"delayed", queue.delayed()},
                                       {"writing", queue.writing()},
                                       {"dead", queue.dead()}}) {
      Gauges(scrape, {{"id", id}, {"path", queue.path()}, {"state", state}})
          .Add("cairn_queue_jobs", "The jobs of a queue that are in a state.", count);
    }
    Gauges(scrape, {{"id", id}, {"path", queue.path()}})
        .Add("cairn_queue_oldest_seconds", "The age of the next job of a queue.",
             queue.oldest_seconds());
  }
}

}  // namespace

void AddMetaserverMetrics(const v1::Overview& overview, Scrape& scrape) {
  AddRaftMetrics(overview, scrape);
  AddHealthMetrics(overview, scrape);
  if (!overview.led()) return;
  const v1::GetStatusResponse& status = overview.status();
  const Gauges cluster(scrape);
  cluster.Add("cairn_inodes", "Files, directories and links.", status.inodes());
  cluster.Add("cairn_file_bytes", "The sum of the sizes of all files.", status.file_bytes());
  cluster.Add("cairn_trash_entries", "Removed names that the trash keeps.",
              status.trash().entries());
  cluster.Add("cairn_trash_bytes", "What one copy of their files takes.", status.trash().bytes());
  cluster.Add("cairn_mounts", "Mounts that have a session.", status.sessions_size());
  AddDiskMetrics(status, scrape);
  AddRedundancyMetrics(overview, scrape);
  if (overview.has_room()) AddQuotaMetrics(overview.room(), scrape);
  AddQueueMetrics(overview, scrape);
}

}  // namespace cairn
