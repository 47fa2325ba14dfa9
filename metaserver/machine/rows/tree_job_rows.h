// The rows of the jobs that build trees (decision 0051). Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cairn/v1/job_records.pb.h"
#include "cairn/v1/snapshot_records.pb.h"
#include "namespace/rows/transaction.h"

namespace cairn {

inline constexpr uint64_t kTreeJobPlaces = 256;

// The row stays until a later job takes its slot.
std::string TreeJobKey(uint64_t id);

// Returns kNotFound if there is none, or no longer.
Result<v1::TreeJobRecord> LoadTreeJob(const ReadView& view, uint64_t id);
// Returns the oldest first, and also those that have ended.
Result<std::vector<v1::TreeJobRecord>> FindTreeJobs(const ReadView& view);

// Returns whether the job has either given its result a name, or failed.
inline bool IsDecided(const v1::TreeJobRecord& job) {
  return job.state() == v1::TreeJobRecord::CLEANING || job.state() == v1::TreeJobRecord::ENDED;
}

// A live directory is copied from a snapshot with this origin.
v1::SnapshotOrigin SnapshotOriginOf(const v1::TreeJobRecord& job);
// Returns that snapshot, unless it is being removed.
Result<std::optional<v1::SnapshotRow>> FindSnapshotOfJob(const ReadView& view,
                                                         const v1::TreeJobRecord& job);

}  // namespace cairn
