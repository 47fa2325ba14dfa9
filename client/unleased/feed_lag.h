// Delays the change feed on a mount that may lag, until its caches and the kernel's show the
// changes.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>

#include "absl/synchronization/mutex.h"
#include "cairn/v1/files.pb.h"
#include "common/clock.h"

namespace cairn::client {

// Thread-safe.
class FeedLag {
 public:
  FeedLag(const Clock& clock, Duration lag) : clock_(clock), lag_(lag) {}

  // Takes a serialized ReadChangesResponse that has just arrived.
  Duration DelayOf(const std::string& reply) {
    v1::ReadChangesResponse page;
    if (!page.ParseFromString(reply) || page.changes().empty()) return Duration::zero();
    const BootTime now = clock_.Now();
    const absl::MutexLock lock(&mu_);
    while (visible_.size() > 1 && std::next(visible_.begin())->second <= now)
      visible_.erase(visible_.begin());
    visible_.try_emplace(std::max(page.newest(), page.through()), now + lag_);
    const uint64_t last = std::min(page.changes().rbegin()->revision(), page.through());
    return std::max(visible_.lower_bound(last)->second - now, Duration::zero());
  }

 private:
  const Clock& clock_;
  const Duration lag_;
  absl::Mutex mu_;
  // When the mount shows all up to each revision. A replay of many pages thus waits only once.
  std::map<uint64_t, BootTime> visible_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::client
