#include "fuse_client/path_retries.h"

#include <algorithm>

namespace cairn::fuse {

namespace {

// All threads outside the mount's PID namespace have this id, and so share one retry.
constexpr uint32_t kUnknownThread = 0;

}  // namespace

void PathRetries::Begin(uint32_t thread) {
  const absl::MutexLock lock(&mu_);
  Retry& retry = retries_[thread];
  retry.requests = 0;
  retry.files = 0;
  retry.was_active = true;
  if (!is_active_) ScheduleSweep();
}

void PathRetries::OnReply(uint32_t thread, bool ends_call) {
  if (!is_active_) return;
  std::vector<PinnedInodePtr> released;
  const absl::MutexLock lock(&mu_);
  const auto found = retries_.find(thread);
  if (found == retries_.end()) return;
  Retry& retry = found->second;
  retry.was_active = true;
  const bool has_finished = thread != kUnknownThread && (ends_call || retry.files > kMaxFiles);
  if (!has_finished && ++retry.requests < kMaxRequests) return;
  released.swap(retry.pins);
  retries_.erase(found);
}

bool PathRetries::IsRetrying(uint32_t thread) const {
  if (!is_active_) return false;
  const absl::MutexLock lock(&mu_);
  return retries_.contains(thread);
}

void PathRetries::AddPin(uint32_t thread, PinnedInodePtr pin) {
  PinnedInodePtr released;
  const absl::MutexLock lock(&mu_);
  const auto found = retries_.find(thread);
  if (found == retries_.end()) return;
  Retry& retry = found->second;
  if (S_ISREG(pin->entry().attributes.st_mode)) ++retry.files;
  retry.pins.push_back(std::move(pin));
  if (std::ssize(retry.pins) <= kMaxRequests) return;
  released.swap(retry.pins.front());
  retry.pins.erase(retry.pins.begin());
}

PinnedInodePtr PathRetries::FindPin(uint32_t thread, InodeId inode) const {
  const absl::MutexLock lock(&mu_);
  const auto found = retries_.find(thread);
  if (found == retries_.end()) return nullptr;
  const std::vector<PinnedInodePtr>& pins = found->second.pins;
  const auto latest = std::find_if(pins.rbegin(), pins.rend(), [&](const PinnedInodePtr& pin) {
    return pin->entry().attributes.st_ino == inode.value;
  });
  return latest == pins.rend() ? nullptr : *latest;
}

void PathRetries::ScheduleSweep() {
  is_active_ = true;
  timer_.RunAfter(idle_time_, [this] { Sweep(); });
}

void PathRetries::Sweep() {
  absl::flat_hash_map<uint32_t, Retry> released;
  const absl::MutexLock lock(&mu_);
  released.swap(retries_);
  for (auto& [thread, retry] : released) {
    const bool is_waiting = is_waiting_(thread);
    if (std::exchange(retry.was_active, is_waiting) || is_waiting) {
      retries_.emplace(thread, std::move(retry));
    }
  }
  is_active_ = !retries_.empty();
  if (is_active_) ScheduleSweep();
}

}  // namespace cairn::fuse
