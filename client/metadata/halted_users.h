// The users whose changes a mount refuses after its process has crashed (rule L13).
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "common/ids.h"
#include "common/logging.h"
#include "common/status.h"

namespace cairn::client {

// Thread-safe. Its lock is a leaf.
class HaltedUsers {
 public:
  // Root is halted too, because it may act for the user, as with sudo(8). Only a user's first loss
  // counts, so that a dead mapping cannot undo a Resume().
  void OnLoss(uint32_t user) {
    const absl::MutexLock lock(&mu_);
    if (!with_losses_.insert(user).second) return;
    halted_.insert({user, 0});
    any_ = true;
    LOG_ERROR(
        "changes were lost in a crash, so further changes by this user and by root fail with EIO; "
        "check what was lost, then run `cairn resume MOUNTPOINT` uid={}",
        user);
  }
  // The users, and root, get one error for each of the inodes even after a Resume().
  void OnChangesLost(const std::set<InodeId>& inodes, std::set<uint32_t> users) {
    users.insert(0);
    const absl::MutexLock lock(&mu_);
    for (const InodeId inode : inodes) untold_[inode] = users;
    has_untold_ = true;
  }
  bool has_untold() const { return has_untold_; }
  Status TakeLostChange(uint32_t user, InodeId inode) {
    if (!has_untold_) return OkStatus();
    const absl::MutexLock lock(&mu_);
    const auto users = untold_.find(inode);
    if (users == untold_.end() || users->second.erase(user) == 0) return OkStatus();
    return Status::Error(ErrorCode::kIoError, "changes to inode {} were lost in a crash", inode);
  }
  // Takes over what List() has returned in an earlier process.
  void Inherit(uint32_t user) {
    const absl::MutexLock lock(&mu_);
    halted_.insert(user);
    any_ = true;
  }
  // These two return whether anybody was halted.
  bool Resume(uint32_t user) {
    const absl::MutexLock lock(&mu_);
    const bool was_halted = halted_.erase(user) > 0;
    any_ = !halted_.empty();
    return was_halted;
  }
  bool ResumeAll() {
    const absl::MutexLock lock(&mu_);
    halted_.clear();
    return any_.exchange(false);
  }

  bool any() const { return any_; }
  Status Check(uint32_t user) const {
    if (!any_) return OkStatus();
    const absl::MutexLock lock(&mu_);
    if (!halted_.contains(user)) return OkStatus();
    return {ErrorCode::kIoError, "earlier changes were lost when the mount crashed"};
  }
  std::vector<uint32_t> List() const {
    const absl::MutexLock lock(&mu_);
    return {halted_.begin(), halted_.end()};
  }

 private:
  std::atomic<bool> any_{false};
  std::atomic<bool> has_untold_{false};
  mutable absl::Mutex mu_;
  std::set<uint32_t> halted_ ABSL_GUARDED_BY(mu_);
  std::set<uint32_t> with_losses_ ABSL_GUARDED_BY(mu_);
  std::map<InodeId, std::set<uint32_t>> untold_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::client
