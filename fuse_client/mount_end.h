// The end of a mount, under one deadline that begins with the signal or the unmount.
#pragma once

#include <atomic>
#include <optional>

#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "client/file_system.h"
#include "common/thread.h"

namespace cairn::fuse {

// Thread-safe. The file system must outlive Finish().
class MountEnd {
 public:
  MountEnd(MountedFileSystem& files, Duration timeout);
  ~MountEnd();
  MountEnd(const MountEnd&) = delete;
  MountEnd& operator=(const MountEnd&) = delete;

  // A request to sync has used up its time. An end that follows at once does not wait as long
  // again.
  void OnSyncFailed();
  // Starts the clock at its first call, and returns the deadline. Unless this object is gone
  // shortly after that, it reports what is unwritten and ends the process.
  Deadline Begin();
  bool has_begun() const { return has_begun_; }
  // Syncs everything, reports the rest as lost and closes the session. Returns kIoError if a write
  // is lost or may not be on disk.
  Status Finish();

 private:
  void Watch(Deadline deadline);

  MountedFileSystem& files_;
  const Duration limit_;
  std::atomic<bool> has_begun_{false};
  absl::Notification destroyed_;
  absl::Mutex mu_;
  std::optional<BootTime> sync_failed_ ABSL_GUARDED_BY(mu_);
  std::optional<Deadline> deadline_ ABSL_GUARDED_BY(mu_);
  std::optional<Status> outcome_ ABSL_GUARDED_BY(mu_);  // Once it is set, files_ may be gone.
  Thread watchdog_;
};

}  // namespace cairn::fuse
