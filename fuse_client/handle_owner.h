// Owns what the kernel's handles of open files and directories point to. The kernel releases no
// handle once the mount has ended, so those that are left go with this object. Thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"

namespace cairn::fuse {

class HandleOwner {
 public:
  // Returns the value for fuse_file_info::fh. It is the object's address, so that reads and writes
  // reach the object without a lock.
  uint64_t Add(std::shared_ptr<void> object) {
    const auto handle = reinterpret_cast<uint64_t>(object.get());
    const absl::MutexLock lock(&mu_);
    objects_[handle] = std::move(object);
    return handle;
  }

  // Returns the object, so that it is destroyed without the lock.
  std::shared_ptr<void> Remove(uint64_t handle) {
    const absl::MutexLock lock(&mu_);
    auto removed = objects_.extract(handle);
    return removed.empty() ? nullptr : std::move(removed.mapped());
  }

 private:
  absl::Mutex mu_;
  absl::flat_hash_map<uint64_t, std::shared_ptr<void>> objects_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::fuse
