#include "client/held_jobs.h"

#include <fcntl.h>

#include <algorithm>
#include <utility>

#include "common/retry.h"

namespace cairn::client {

// `mv * queue` must not wait the full time for each file.
Duration HeldJobs::Patience() {
  const absl::MutexLock lock(&mu_);
  return std::chrono::milliseconds(held_.empty() && held_by_pool_ == 0 ? 3000 : 200);
}

OpenFilePtr HeldJobs::OpenWithIntent(const struct stat& file) {
  const InodeId inode(file.st_ino);
  const Deadline deadline = Deadline::After(mount_.options.timeout);
  auto opened = operations_.OpenForMount({file.st_uid, file.st_gid, {}}, inode, O_WRONLY, deadline);
  if (!opened) opened = operations_.OpenForMount({0, 0, {}}, inode, O_WRONLY, deadline);
  if (!opened) return nullptr;
  FileHandle& handle = FileHandle::Of(opened->file);
  if (handle.writer().BeginIntent().ok()) return opened->file;
  operations_.Release(handle);
  return nullptr;
}

bool HeldJobs::HoldIfSlow(const struct stat& file) {
  const InodeId inode(file.st_ino);
  const auto is_file = [inode](InodeId other) { return other == inode; };
  if (write_back_.SyncAll(Deadline::After(Patience()), is_file).ok()) return false;
  OpenFilePtr held = OpenWithIntent(file);
  if (held == nullptr) return false;
  write_back_.SyncSoon({inode});
  const absl::MutexLock lock(&mu_);
  held_.push_back(std::move(held));
  return true;
}

bool HeldJobs::HoldIfSlow(const struct stat& file, FileWriter& writer) {
  if (!IsRetryable(writer.SyncWithin(Patience()).code())) return false;
  const OpenFilePtr held = OpenWithIntent(file);
  if (held == nullptr) return false;
  ++held_by_pool_;
  pool_.Submit([this, held] { SyncForeignWrites(held); });
  return true;
}

// After any other failure, the worker cannot read the file either.
void HeldJobs::SyncForeignWrites(const OpenFilePtr& file) {
  constexpr Duration kAttempt = std::chrono::seconds(2);  // An unmount waits for it.
  FileHandle& handle = FileHandle::Of(file);
  if (handle.session == mount_.session.Current() && !handle.writer().IsUnlinked() &&
      IsRetryable(handle.writer().SyncWithin(kAttempt).code()))
    return pool_.RunAfter(kAttempt, [this, file] { SyncForeignWrites(file); });
  const absl::MutexLock lock(&mu_);
  held_.push_back(file);
  --held_by_pool_;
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
