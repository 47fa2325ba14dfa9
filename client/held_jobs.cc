#include "client/held_jobs.h"

#include <fcntl.h>

#include <algorithm>
#include <utility>

namespace cairn::client {

// `mv * queue` must not wait the full time for each file.
Duration HeldJobs::Patience() {
  const absl::MutexLock lock(&mu_);
  return std::chrono::milliseconds(held_.empty() ? 3000 : 200);
}

bool HeldJobs::HoldIfSlow(const struct stat& file) {
  const InodeId inode(file.st_ino);
  const auto is_file = [inode](InodeId other) { return other == inode; };
  if (write_back_.SyncAll(Deadline::After(Patience()), is_file).ok()) return false;
  const Deadline deadline = Deadline::After(mount_.options.timeout);
  auto opened = operations_.OpenForMount({file.st_uid, file.st_gid, {}}, inode, O_WRONLY, deadline);
  if (!opened) opened = operations_.OpenForMount({0, 0, {}}, inode, O_WRONLY, deadline);
  if (!opened) return false;
  if (FileHandle& handle = FileHandle::Of(opened->file); !handle.writer().BeginIntent().ok()) {
    operations_.Release(handle);
    return false;
  }
  write_back_.SyncSoon({inode});
  const absl::MutexLock lock(&mu_);
  held_.push_back(std::move(opened->file));
  return true;
}

bool HeldJobs::ReleaseSynced() {
  const absl::MutexLock lock(&mu_);
  if (held_.empty()) return false;
  std::vector<InodeId> unchecked = write_back_.ListUnchecked();
  std::ranges::sort(unchecked);
  bool has_released = false;
  for (OpenFilePtr& file : std::exchange(held_, {})) {
    if (std::ranges::binary_search(unchecked, file->inode)) {
      write_back_.SyncSoon({file->inode});
      held_.push_back(std::move(file));
    } else {
      operations_.Release(FileHandle::Of(file));
      has_released = true;
    }
  }
  return has_released;
}

}  // namespace cairn::client
