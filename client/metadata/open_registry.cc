#include "client/metadata/open_registry.h"

#include <algorithm>

#include "common/backoff.h"

namespace cairn::client {

void OpenRegistry::Reset(SessionId session) {
  absl::MutexLock lock(&mu_);
  if (session_ == session) return;
  session_ = session;
  holds_.clear();
  queue_.clear();
  extended_.clear();
  tainted_.clear();
}

Status OpenRegistry::Begin(InodeId inode, Deadline deadline) {
  absl::MutexLock lock(&mu_);
  auto settled = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return !closing_.contains(inode) && !closing_alone_.contains(inode);
  };
  if (!AwaitUntil(mu_, settled, deadline)) {
    return Status::Error(ErrorCode::kDeadlineExceeded, "closing inode {} is not answered",
                         inode.value);
  }
  ++holds_[inode];
  return OkStatus();
}

void OpenRegistry::Retain(InodeId inode) {
  absl::MutexLock lock(&mu_);
  ++holds_[inode];
}

void OpenRegistry::Release(SessionId session, InodeId inode, IntentState intent) {
  absl::MutexLock lock(&mu_);
  if (session != session_) return;
  if (intent == IntentState::kActive) extended_.insert(inode);
  if (intent == IntentState::kTainted) tainted_.insert(inode);
  auto it = holds_.find(inode);
  if (it == holds_.end() || --it->second > 0) return;
  holds_.erase(it);
  queue_.insert(inode);
}

bool OpenRegistry::CloseAlone(InodeId inode) {
  absl::MutexLock lock(&mu_);
  const auto hold = holds_.find(inode);
  const bool alone = hold != holds_.end() && hold->second == 1 && !closing_.contains(inode);
  if (!alone || !closing_alone_.insert(inode).second) return false;
  holds_.erase(hold);
  return true;
}

void OpenRegistry::FinishAlone(InodeId inode, bool delivered) {
  absl::MutexLock lock(&mu_);
  closing_alone_.erase(inode);
  if (!delivered) queue_.insert(inode);
}

bool OpenRegistry::IsExtended(InodeId inode) const {
  return extended_.contains(inode) && !tainted_.contains(inode);
}

bool OpenRegistry::IsTainted(SessionId session, InodeId inode) const {
  absl::MutexLock lock(&mu_);
  return session == session_ && tainted_.contains(inode);
}

std::vector<InodeId> OpenRegistry::TakeClosable(size_t most) {
  absl::MutexLock lock(&mu_);
  for (auto it = queue_.begin(); it != queue_.end() && closing_.size() < most;) {
    if (!holds_.contains(*it)) closing_.insert(*it);
    queue_.erase(it++);
  }
  if (!closing_.empty()) ++rounds_;
  return {closing_.begin(), closing_.end()};
}

std::vector<InodeId> OpenRegistry::ClosingExtended() const {
  absl::MutexLock lock(&mu_);
  std::vector<InodeId> extended;
  for (InodeId inode : closing_) {
    if (IsExtended(inode)) extended.push_back(inode);
  }
  return extended;
}

void OpenRegistry::FinishClose(bool delivered) {
  absl::MutexLock lock(&mu_);
  if (closing_.empty()) return;
  if (!delivered) {
    queue_.insert(closing_.begin(), closing_.end());
  } else {
    for (InodeId inode : closing_) extended_.erase(inode);
  }
  closing_.clear();
  ++rounds_;
}

uint64_t OpenRegistry::close_rounds() const {
  absl::MutexLock lock(&mu_);
  return rounds_;
}

size_t OpenRegistry::CountInUse() const {
  absl::MutexLock lock(&mu_);
  return holds_.size() - std::min(holds_.size(), idle_.load(std::memory_order_relaxed));
}

size_t OpenRegistry::queued() const {
  absl::MutexLock lock(&mu_);
  return queue_.size();
}

bool OpenRegistry::any_extended() const {
  absl::MutexLock lock(&mu_);
  return std::any_of(queue_.begin(), queue_.end(),
                     [this](InodeId inode)
                         ABSL_SHARED_LOCKS_REQUIRED(mu_) { return IsExtended(inode); });
}

std::vector<InodeId> OpenRegistry::Held() const {
  absl::MutexLock lock(&mu_);
  std::vector<InodeId> held;
  held.reserve(holds_.size());
  for (const auto& [inode, count] : holds_) held.push_back(inode);
  return held;
}

}  // namespace cairn::client
