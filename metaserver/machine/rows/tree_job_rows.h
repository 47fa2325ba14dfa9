// The rows of the jobs that build trees (decision 0051). Pure.
//
//   B <id modulo kTreeJobPlaces:8>  TreeJobRecord, which stays until it is overwritten
//   G <job:8> <position:8>          UnfilledDirectory
//   b <job:8> <source inode:8>      the copy (8 bytes) of a file that has several names
//   b <job:8> <live inode:8>        the same inode; only in a restore in place
//   (endangered_databases.h)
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

std::string TreeJobKey(uint64_t id);
std::string UnfilledDirectoryKey(uint64_t job, uint64_t position);
std::string LinkedCopyPrefix(uint64_t job);
std::string LinkedCopyKey(uint64_t job, InodeId source);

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
