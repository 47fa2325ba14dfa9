// A file is synced before a new name makes it a job. Meanwhile, the kernel blocks the directory and
// all moves between directories of the mount. So a file that is slow to sync gets its name at once,
// and a write intent keeps the workers from taking it until it is synced or marked as incomplete.
#pragma once

#include <sys/stat.h>

#include <atomic>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "client/write_back.h"

namespace cairn::client {

// Thread-safe.
class HeldJobs {
 public:
  HeldJobs(const MountParts& mount, FileOperations& operations, WriteBack& write_back)
      : mount_(mount), operations_(operations), write_back_(write_back) {}

  // Returns false if the file was synced in time, or cannot be held.
  bool HoldIfSlow(const struct stat& file);
  // The same for what other mounts have written to an open file.
  bool HoldIfSlow(const struct stat& file, FileWriter& writer);
  // Call it regularly. It does not block, and returns whether it has released a file.
  bool ReleaseSynced();
  void Stop() { pool_.Stop(); }

 private:
  Duration Patience();
  OpenFilePtr OpenWithIntent(const struct stat& file);  // Returns null on failure.
  void SyncForeignWrites(const OpenFilePtr& file);

  const MountParts& mount_;
  FileOperations& operations_;
  WriteBack& write_back_;
  absl::Mutex mu_;
  std::vector<OpenFilePtr> held_ ABSL_GUARDED_BY(mu_);
  std::atomic<size_t> held_by_pool_{0};
  ThreadPool pool_{"client-jobs"};
};

}  // namespace cairn::client
