#include "metaserver/machine/rows/tree_job_rows.h"

#include <algorithm>
#include <utility>

#include "metaserver/machine/rows/snapshot_rows.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/snapshot_ids.h"

namespace cairn {

std::string TreeJobKey(uint64_t id) {
  return schema::TreeJobSlotKey(id % kTreeJobPlaces);
}

Result<v1::TreeJobRecord> LoadTreeJob(const ReadView& view, uint64_t id) {
  ASSIGN_OR_RETURN(auto job, LoadRow<v1::TreeJobRecord>(view, TreeJobKey(id)));
  if (!job || job->id() != id) return Fail(ErrorCode::kNotFound, "job {} does not exist", id);
  return *std::move(job);
}

Result<std::vector<v1::TreeJobRecord>> FindTreeJobs(const ReadView& view) {
  ASSIGN_OR_RETURN(auto jobs, LoadRows<v1::TreeJobRecord>(view, schema::kTreeJobSlotPrefix));
  std::ranges::sort(jobs, {}, &v1::TreeJobRecord::id);
  return jobs;
}

v1::SnapshotOrigin SnapshotOriginOf(const v1::TreeJobRecord& job) {
  v1::SnapshotOrigin origin;
  origin.set_name(fmt::format(".job-{}-{:016x}", job.id(), job.order().nonce()));
  origin.set_maker(v1::SnapshotOrigin::JOB);
  origin.set_uid(job.order().caller().uid());
  origin.set_nonce(job.id());
  return origin;
}

Result<std::optional<v1::SnapshotRow>> FindSnapshotOfJob(const ReadView& view,
                                                         const v1::TreeJobRecord& job) {
  const InodeId source(job.order().inode());
  if (source == InodeId() || IsInSnapshot(source)) return std::nullopt;
  ASSIGN_OR_RETURN(std::vector<v1::SnapshotRow> snapshots, FindSnapshots(view, source));
  for (v1::SnapshotRow& snapshot : snapshots) {
    const v1::SnapshotOrigin& origin = snapshot.origin();
    if (origin.maker() == v1::SnapshotOrigin::JOB && origin.nonce() == job.id() &&
        snapshot.state() != v1::SnapshotRow::REMOVING) {
      return std::move(snapshot);
    }
  }
  return std::nullopt;
}

}  // namespace cairn
