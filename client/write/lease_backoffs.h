// The files whose writes are backing off because another mount took the lease before they could use
// it. The leader sees no request during that time, so only the mount can report it (decision 0064).
#pragma once

#include <set>

#include "absl/synchronization/mutex.h"
#include "common/backoff.h"
#include "common/ids.h"

namespace cairn::client {

// Thread-safe. Its lock is a leaf.
class LeaseBackoffs {
 public:
  // Calls Backoff::Sleep, and lists the file meanwhile.
  bool Sleep(InodeId file, Backoff& backoff, const Deadline& deadline) {
    const auto entry = Add(file);
    const bool has_slept = backoff.Sleep(deadline);
    const absl::MutexLock lock(&mu_);
    files_.erase(entry);
    return has_slept;
  }

  std::set<InodeId> Files() const {
    const absl::MutexLock lock(&mu_);
    return {files_.begin(), files_.end()};
  }

 private:
  std::multiset<InodeId>::iterator Add(InodeId file) {
    const absl::MutexLock lock(&mu_);
    return files_.insert(file);
  }

  mutable absl::Mutex mu_;
  std::multiset<InodeId> files_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::client
