// The file in a database's directory that says how far its write-ahead log was synced. A log that
// is missing, cut short or zeroed cannot say that itself (rule M2, docs/formats/leveldb.md).
// The file may lag behind the log, and is never ahead of it.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <string_view>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/file.h"
#include "common/leveldb_log.h"

namespace cairn {

inline constexpr std::string_view kSyncedMarkName = "SYNCED";

// Returns an empty mark if the file is absent or does not decode.
Result<SyncedMark> LoadSyncedMark(FileSystem& files, const std::string& directory);

// Thread-safe.
class SyncedMarkFile {
 public:
  // Until this has succeeded, nothing is written. The file is on disk on return.
  // REQUIRES: one thread at a time calls it.
  Status Open(FileSystem& files, const std::string& directory);
  bool is_open() const { return is_open_; }

  // The log is on disk up to `mark`. The first mark of each log is on disk on return, and later
  // ones wait in memory for Store().
  Status NoteSynced(const SyncedMark& mark);
  // Writes the newest mark if it has changed, and does not wait for the disk.
  Status Store();

 private:
  std::unique_ptr<File> file_;  // constant once `is_open_` is set
  std::atomic<bool> is_open_{false};
  absl::Mutex write_mu_;  // acquired before mu_
  SyncedMark stored_ ABSL_GUARDED_BY(write_mu_);
  absl::Mutex mu_;
  SyncedMark newest_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
