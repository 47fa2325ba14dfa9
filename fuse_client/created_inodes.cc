#include "fuse_client/created_inodes.h"

#include <algorithm>

namespace cairn::fuse {

CreatedInodes::Reply* CreatedInodes::Find(InodeId inode) {
  const auto found = std::ranges::find(replies_, inode, &Reply::inode);
  return found == replies_.end() ? nullptr : &*found;
}

template <typename Test>
void CreatedInodes::EraseIf(const Test& test) {
  std::erase_if(replies_, test);
  has_replies_ = !replies_.empty();
}

void CreatedInodes::Erase(InodeId inode) {
  EraseIf([inode](const Reply& reply) { return reply.inode == inode; });
}

void CreatedInodes::EraseOverdue() {
  EraseIf([now = clock_.Now()](const Reply& reply) {
    return reply.assumed_taken && *reply.assumed_taken <= now;
  });
}

bool CreatedInodes::Announce(InodeId inode, uint32_t thread) {
  if (thread == 0) return false;  // It is outside our PID namespace.
  const absl::MutexLock lock(&mu_);
  EraseIf([thread](const Reply& earlier) { return earlier.thread == thread; });
  EraseOverdue();
  if (replies_.size() == kMaxReplies) return false;
  replies_.push_back({inode, thread});
  return has_replies_ = true;
}

bool CreatedInodes::Confirm(InodeId inode) {
  const absl::MutexLock lock(&mu_);
  Reply* const reply = Find(inode);
  if (reply != nullptr) reply->is_confirmed = true;
  return reply != nullptr;
}

void CreatedInodes::OnReplied(InodeId inode, bool is_cached) {
  if (!has_replies_) return;
  const absl::MutexLock lock(&mu_);
  if (!is_cached) return Erase(inode);
  if (Reply* const reply = Find(inode))
    reply->assumed_taken = clock_.Now() + KernelNames::kMaxTakeTime;
}

void CreatedInodes::OnRequest(InodeId inode) {
  if (!has_replies_) return;
  const absl::MutexLock lock(&mu_);
  Erase(inode);
}

void CreatedInodes::ObserveCreator(const Reply& written) {
  const ThreadActivity activity = observe_(written.thread);
  const absl::MutexLock lock(&mu_);
  Reply* const reply = Find(written.inode);
  if (reply != nullptr && HasTakenReply(activity, reply->run_time)) Erase(written.inode);
}

bool CreatedInodes::CancelOrIsPending(InodeId inode) {
  if (!has_replies_) return false;
  const auto is_meant = [inode](const Reply& reply) {
    return inode == InodeId() || reply.inode == inode;
  };
  std::vector<Reply> written;
  {
    const absl::MutexLock lock(&mu_);
    EraseOverdue();
    EraseIf([&](const Reply& reply) { return is_meant(reply) && !reply.is_confirmed; });
    for (const Reply& reply : replies_) {
      if (is_meant(reply) && reply.assumed_taken) written.push_back(reply);
    }
  }
  for (const Reply& reply : written) ObserveCreator(reply);
  const absl::MutexLock lock(&mu_);
  return std::ranges::any_of(replies_, is_meant);
}

}  // namespace cairn::fuse
