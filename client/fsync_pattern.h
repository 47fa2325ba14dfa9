// Detects a program that reopens many files which were written earlier, and syncs each of them.
#pragma once

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_set.h"
#include "absl/synchronization/mutex.h"
#include "common/clock.h"
#include "common/ids.h"

namespace cairn::client {

// Thread-safe. Its lock is a leaf.
class FsyncPattern {
 public:
  static constexpr size_t kFiles = 4;
  static constexpr Duration kMaxGap = std::chrono::seconds(1);

  // A file that was closed with unsynced writes is being synced. Returns IsActive().
  bool Note(InodeId inode, BootTime now) {
    absl::MutexLock lock(&mu_);
    if (now - last_ > kMaxGap) files_.clear();
    last_ = now;
    if (files_.size() < kFiles) files_.insert(inode);
    return files_.size() == kFiles;
  }

  bool IsActive(BootTime now) const {
    absl::MutexLock lock(&mu_);
    return files_.size() == kFiles && now - last_ <= kMaxGap;
  }

 private:
  mutable absl::Mutex mu_;
  BootTime last_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_set<InodeId> files_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::client
