// Brings the writes of many files to disk: for a directory, for the whole mount, and in the
// background for files that were closed long ago (decision 0028).
#pragma once

#include <atomic>
#include <cstddef>
#include <optional>
#include <vector>

#include "client/file_operations.h"
#include "client/fsync_pattern.h"
#include "client/mount_parts.h"
#include "client/unsynced_files.h"
#include "common/thread_pool.h"

namespace cairn::client {

// A call succeeds when each write is on disk or lost. LossLog tells the two apart. Thread-safe.
class WriteBack {
 public:
  using File = UnsyncedFiles::File;

  WriteBack(const MountParts& mount, UnsyncedFiles& unsynced, FileOperations& operations)
      : mount_(mount), unsynced_(unsynced), operations_(operations) {}
  void Stop() { pool_.Stop(); }

  // Has the kernel write the pages that programs have changed through mmap(2), for the last time.
  // If it does not finish, every file that may be mapped counts as having lost writes.
  Status WriteLastPages(Deadline deadline);
  // Syncs those pages, all files that pass the filter, and the queued changes.
  Status SyncAll(Deadline deadline, const FileFilter& filter = EveryFile);
  // Syncs all files and the queued changes, but leaves the kernel's pages alone.
  Status SyncAccepted(Deadline deadline, const FileFilter& filter);
  Status SyncFiles(const std::vector<File>& files, Deadline deadline);
  // Like SyncFiles(), but the timeout counts from the last progress.
  Status SyncClosed(const std::vector<File>& files, Duration timeout);
  // A file may be listed twice.
  std::vector<InodeId> ListUnsynced(std::optional<uint32_t> except_user = std::nullopt) const;
  // The unsynced files, and the lost ones whose mark is not stored yet.
  std::vector<InodeId> ListUnchecked() const;
  // These two are as in MountedFileSystem.
  bool IsSettled(InodeId inode) const;
  Deadline AwaitBacklog(Duration timeout, const FileFilter& filter = EveryFile);

  // These two discover a loss before other hosts rely on the files: after their job was killed, and
  // when the servers may have lost power. They do not block.
  void SyncSoon(const std::vector<InodeId>& files);
  void SyncClosedSoon();
  // Schedules the background sync. It does not block.
  void OnFileAdded(size_t unsynced_files);
  // A program that syncs its closed files one by one would wait a round trip and a flush for each.
  // This notices the pattern, and syncs the others in batches ahead of it. It does not block.
  void BeforeFsync(InodeId inode);

 private:
  std::vector<FileStatePtr> MappableFiles() const;
  void HurryIfFew(const std::vector<FileWriterPtr>& files);
  Deadline AwaitBacklogOf(const std::vector<FileWriterPtr>& files, Duration timeout,
                          BootTime began);
  Status WritePages(Deadline deadline, const FileFilter& filter);
  Status TrySyncFiles(const std::vector<File>& files, Deadline deadline);
  // REQUIRES: the writes are committed, and the tokens are valid.
  Status SyncChunks(const std::vector<File>& files, Deadline deadline);
  // Opens the files again for new tokens, and syncs them.
  Status SyncReopened(const std::vector<File>& files, Deadline deadline);
  void GiveUp(FileWriter& writer);
  Result<OpenFilePtr> Reopen(const File& file, Deadline deadline);
  // Syncs the files that were closed long ago, and the oldest of too many.
  void SyncOldFiles();
  void OnTimer();
  void SyncAhead();
  void SyncUrgent();

  const MountParts& mount_;
  UnsyncedFiles& unsynced_;
  FileOperations& operations_;
  std::atomic<bool> timer_armed_{false};
  std::atomic<bool> making_room_{false};
  FsyncPattern fsyncs_;
  std::atomic<bool> syncing_ahead_{false};
  absl::Mutex mu_;
  // With the time at which each is left to the timer. A task is running while there are any.
  absl::flat_hash_map<InodeId, BootTime> urgent_ ABSL_GUARDED_BY(mu_);
  // One thread each serves the timer and the urgent files, makes room, syncs ahead and waits for
  // the kernel.
  ThreadPool pool_{"client-sync", 5};
};

}  // namespace cairn::client
