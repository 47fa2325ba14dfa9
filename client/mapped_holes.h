// Keeps stores through mmap(2) within the quotas. A dirty page cannot be refused (rule Q2), so the
// mount charges a hole earlier, when the kernel reads it (decision 0061).
#pragma once

#include <atomic>
#include <functional>
#include <map>

#include "absl/synchronization/mutex.h"
#include "client/mount_parts.h"

namespace cairn::client {

// Thread-safe.
class MappedHoles {
 public:
  MappedHoles(const MountParts& mount, ThreadPool& pool) : mount_(mount), pool_(pool) {}

  // See MountedFileSystem::AdmitMappedPages.
  Status AdmitRead(FileState& file, ByteRange bytes, const std::function<bool()>& may_be_fault);
  // Cached pages cause no read. So when pages are written into holes at a full quota, this has the
  // kernel drop the file's other pages. Does not block.
  void BeforePageWrite(FileState& file, ByteRange bytes);
  // Whether the file's owner keeps filling holes at a full quota, through pages that were read
  // without a visible fault. Every read of a file that may be mapped then counts as a fault, and
  // its cached pages must be dropped when it is opened for mapping.
  bool IsRestricted(FileState& file);
  bool has_overruns() const { return has_overruns_; }

 private:
  struct Overrun {
    InodeId directory;   // Where a quota was last found full. Space elsewhere does not end it.
    uint64_t bytes = 0;  // Of the pages that were written into holes since the first time.
  };

  Status CheckQuotaHasSpace(const QuotaNeed& need, Duration patience);

  const MountParts& mount_;
  ThreadPool& pool_;
  std::atomic<bool> is_asking_{false};
  std::atomic<bool> has_overruns_{false};
  absl::Mutex mu_;
  std::map<uint32_t, Overrun> overruns_ ABSL_GUARDED_BY(mu_);  // By owner.
};

}  // namespace cairn::client
