// Tracks the threads whose system calls the kernel is retrying after ESTALE (decision 0055).
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "client/file_system.h"
#include "common/thread_pool.h"

namespace cairn::fuse {

// The kernel retries only once, so the lookups of a retry pin the inodes that they find. Nothing
// marks the end of a system call. A retry counts as over when its thread has sent a final request
// such as OPEN or RENAME, has sent more requests than one call needs, or is idle. Thread-safe.
class PathRetries {
 public:
  static constexpr int kMaxRequests = 512;
  static constexpr int kMaxFiles = 8;

  // `is_waiting` returns whether the thread has an unanswered request.
  explicit PathRetries(std::function<bool(uint32_t thread)> is_waiting,
                       Duration idle_time = std::chrono::seconds(2))
      : is_waiting_(std::move(is_waiting)), idle_time_(idle_time) {}

  void Begin(uint32_t thread);
  void OnReply(uint32_t thread, bool ends_call);
  bool IsRetrying(uint32_t thread) const;

  // Keeps the pin until the retry is over.
  void AddPin(uint32_t thread, PinnedInodePtr pin);
  // Returns the thread's latest pin of the inode, or null.
  PinnedInodePtr FindPin(uint32_t thread, InodeId inode) const;

 private:
  struct Retry {
    int requests = 0;
    int files = 0;
    bool was_active = true;  // Since the last sweep.
    std::vector<PinnedInodePtr> pins;
  };

  void ScheduleSweep() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Sweep();

  const std::function<bool(uint32_t)> is_waiting_;
  const Duration idle_time_;
  // True while a sweep is scheduled. Otherwise there is no retry, and requests skip the lock.
  std::atomic<bool> is_active_{false};
  mutable absl::Mutex mu_;  // Pins are released without it.
  absl::flat_hash_map<uint32_t, Retry> retries_ ABSL_GUARDED_BY(mu_);
  ThreadPool timer_{"fuse-retries"};
};

}  // namespace cairn::fuse
