// Marks the files that have lost writes, so that all mounts know them, and finds them in a tree
// (decision 0062).
#pragma once

#include <atomic>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "cairn/v1/files.pb.h"
#include "client/mount_parts.h"
#include "client/unsynced_files.h"
#include "common/thread_pool.h"

namespace cairn::client {

// Thread-safe.
class IncompleteFiles {
 public:
  IncompleteFiles(const MountParts& mount, MountedFileSystem& files)
      : mount_(mount), files_(files) {}
  void Stop() { pool_.Stop(); }

  // Commits the pending marks of these files. After a failure they stay pending.
  Status StoreMarks(Deadline deadline, const FileFilter& filter = EveryFile);
  // Does that in the background.
  void StoreMarksSoon();
  // As in MountedFileSystem.
  void StoreHistorySoon(const Identity& who, InodeId lock, const std::string& history);
  bool has_pending_histories() const { return pending_histories_ > 0; }

  // The error names the first few that the caller may list, relative to `top`.
  Result<LostFiles> FindAtOrBelow(const Identity& who, InodeId top);
  Status Accept(const Identity& who, InodeId file);
  // Marks files that have lost no writes themselves.
  Status Mark(const std::vector<InodeId>& files);
  // Marks its copy in the trash, if there is one.
  Status MarkRemoved(FileWriter& file, Deadline deadline);

 private:
  struct Found {
    InodeId inode;
    std::string path;
  };
  struct Search {
    const Identity& who;
    uint64_t count = 0;  // Includes the files that the caller may not list.
    std::vector<Found> files{};
    std::vector<Found> directories{};  // Still to be searched.
  };

  Status StoreMark(const LossLog::PendingMark& pending, Deadline deadline);
  Status StoreMarkOfCommit(LossLog::PendingMark pending, Deadline deadline);
  Status StorePendingMark(InodeId file, Deadline deadline);
  Status AwaitMarksInFlight(InodeId file);
  Status Change(MetadataClient& metadata, const Identity& who, v1::SetAttributesRequest request);
  void StoreHistory(const v1::SetXattrRequest& request);
  void LearnOwnChange(const v1::EntryResponse& entry);
  Status Run(InodeId top, Search& search);
  Status SearchDirectory(const Found& directory, Search& search);
  Status SearchEntries(const Found& directory, uint64_t expected, Search& search);
  Result<v1::GetUsageResponse> FetchUsage(const Identity& who, InodeId directory,
                                          v1::GetUsageRequest::Parts parts, uint64_t first = 1);
  Result<bool> IsIncomplete(InodeId file);

  const MountParts& mount_;
  MountedFileSystem& files_;
  absl::Mutex mu_;
  std::multiset<InodeId> marks_in_flight_ ABSL_GUARDED_BY(mu_);
  std::atomic<bool> is_storing_{false};
  std::atomic<int> pending_histories_{0};
  ThreadPool pool_{"client-marks"};
};

}  // namespace cairn::client
