// Lets the kernel cache the attributes in the reply to a create, which saves a request per file.
//
// The kernel stores them when the creating thread takes the reply, and no earlier invalidation
// stops that. So an invalidation waits until the thread is seen to have gone on (rule L3).
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "common/clock.h"
#include "common/ids.h"
#include "fuse_client/kernel_names.h"

namespace cairn::fuse {

// Thread-safe. It never calls the kernel.
class CreatedInodes {
 public:
  static constexpr size_t kMaxReplies = 64;

  CreatedInodes(const Clock& clock, KernelNames::Observe observe)
      : clock_(clock), observe_(std::move(observe)) {}

  // The caller checks the lease between these two, so that a recall fails either that check or the
  // second call. The reply may have a timeout only if both return true.
  bool Announce(InodeId inode, uint32_t thread);
  bool Confirm(InodeId inode);
  // The reply is written. `is_cached` tells whether the kernel has accepted it with a timeout.
  void OnReplied(InodeId inode, bool is_cached);
  // The kernel names an inode only after it has taken the reply.
  void OnRequest(InodeId inode);

  // Cancels the unconfirmed announcements of the inode, or of all inodes for 0. Returns whether the
  // kernel may still store the attributes of a confirmed one. It may block.
  bool CancelOrIsPending(InodeId inode) ABSL_LOCKS_EXCLUDED(mu_);

 private:
  struct Reply {
    InodeId inode;
    uint32_t thread = 0;
    bool is_confirmed = false;
    std::optional<BootTime> assumed_taken{};  // Set when the reply is written.
    std::optional<Duration> run_time{};       // Of the thread, when it was first observed.
  };

  Reply* Find(InodeId inode) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  template <typename Test>
  void EraseIf(const Test& test) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Erase(InodeId inode) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void EraseOverdue() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void ObserveCreator(const Reply& written) ABSL_LOCKS_EXCLUDED(mu_);

  const Clock& clock_;
  const KernelNames::Observe observe_;
  std::atomic<bool> has_replies_{false};  // Changes only under mu_.
  absl::Mutex mu_;
  std::vector<Reply> replies_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::fuse
