// Remembers for whose leases each session has recently waited (decision 0064).
#pragma once

#include <atomic>
#include <deque>
#include <map>
#include <memory>
#include <vector>

#include "common/clock.h"
#include "common/ids.h"

namespace cairn {

// Thread-compatible.
class LeaseWaits {
 public:
  struct Summary {
    InodeId inode;
    SessionId holder;  // Of the last wait.
    uint32_t waits = 0;
    double time_share = 0;  // The fraction of the time in which any request waited.
  };

  explicit LeaseWaits(const Clock& clock) : clock_(clock) {}

  // The wait ends when the last copy of the result is destroyed, on any thread.
  std::shared_ptr<void> Begin(SessionId waiter, SessionId holder, InodeId inode);
  // Covers the last `interval`, or as much of it as is remembered. The longest waits are first.
  std::vector<Summary> Summarize(SessionId waiter, Duration interval) const;
  void Forget(SessionId waiter) { waits_.erase(waiter); }
  void Clear() { waits_.clear(); }

 private:
  struct Wait {
    SessionId holder;
    InodeId inode;
    BootTime began{};
    std::atomic<Duration> length{Duration::max()};
  };

  const Clock& clock_;
  std::map<SessionId, std::deque<std::shared_ptr<Wait>>> waits_;  // Oldest first.
};

}  // namespace cairn
