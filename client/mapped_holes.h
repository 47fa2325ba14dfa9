// Keeps stores through mmap(2) within the quotas. A dirty page cannot be refused (rule Q2), so the
// mount charges a hole earlier, when the kernel reads it for a page fault.
#pragma once

#include <atomic>
#include <functional>

#include "client/mount_parts.h"

namespace cairn::client {

// See MountedFileSystem::AdmitMappedPages.
Status ChargeMappedHoles(const MountParts& mount, FileState& file, ByteRange bytes,
                         const std::function<bool()>& may_be_fault);

// Cached pages cause no such read. So when pages are written into holes at a full quota, this has
// the kernel drop the file's other pages. Thread-safe.
class CachedHoleCheck {
 public:
  CachedHoleCheck(const MountParts& mount, ThreadPool& pool) : mount_(mount), pool_(pool) {}

  // Does not block.
  void BeforePageWrite(FileState& file, ByteRange bytes);

 private:
  const MountParts& mount_;
  ThreadPool& pool_;
  std::atomic<bool> is_asking_{false};
};

}  // namespace cairn::client
