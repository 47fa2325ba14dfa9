// Saves and restores the locks and the waits for a handover (decision 0072).
#include <algorithm>
#include <tuple>

#include "absl/container/flat_hash_map.h"
#include "client/locks/lock_manager.h"

namespace cairn::client {

Status HeldLocks::Save(SessionId session, const std::vector<const OpenFile*>& files,
                       v1::SavedLocks& saved) const {
  absl::flat_hash_map<const OpenFile*, uint32_t> indexes;
  for (uint32_t index = 0; index < files.size(); ++index) indexes[files[index]] = index;
  const absl::MutexLock lock(&mu_);
  for (const auto& [owner, holding] : holdings_) {
    if (holding.releasing > 0) return {ErrorCode::kBusy, "a lock is being released"};
    if (holding.ranges.empty() || owner.session != session) continue;
    v1::SavedLocks::Holding& each = *saved.add_holdings();
    each.set_inode(owner.inode.value);
    each.set_owner(owner.owner);
    each.set_flock(owner.flock);
    each.set_pid(holding.pid);
    const auto index = indexes.find(holding.through);
    if (index != indexes.end()) each.set_descriptor_index(index->second);
    each.mutable_ranges()->insert(holding.ranges.begin(), holding.ranges.end());
  }
  return OkStatus();
}

void HeldLocks::Restore(SessionId session, const std::vector<const OpenFile*>& files,
                        const v1::SavedLocks& saved) {
  const absl::MutexLock lock(&mu_);
  for (const v1::SavedLocks::Holding& each : saved.holdings()) {
    Holding& holding = holdings_[{session, InodeId(each.inode()), each.owner(), each.flock()}];
    if (each.has_descriptor_index() && each.descriptor_index() < files.size()) {
      holding.through = files[each.descriptor_index()];
    }
    holding.pid = each.pid();
    holding.requests = 1;
    holding.ranges.insert(each.ranges().begin(), each.ranges().end());
  }
}

// A wait that is granted meanwhile is saved as a wait, as a lock, or not at all. Its caller asks
// the successor again in any case, and an owner gets the lock that it has at once.
Status LockManager::Save(const std::vector<const OpenFile*>& files, v1::SavedLocks& saved) const {
  {
    const absl::MutexLock lock(&mu_);
    if (retried_releases_ > 0) return {ErrorCode::kBusy, "a lock is being released"};
    for (const auto& [number, wait] : waits_) {
      if (wait.state != WaitState::kQueued) return {ErrorCode::kBusy, "a lock request is pending"};
      *saved.add_waits() = wait.request;
    }
  }
  return held_.Save(metadata_->session().Current(), files, saved);
}

void LockManager::Restore(const std::vector<const OpenFile*>& files, const v1::SavedLocks& saved) {
  held_.Restore(metadata_->session().Current(), files, saved);
  const absl::MutexLock lock(&mu_);
  inherited_waits_.assign(saved.waits().begin(), saved.waits().end());
}

bool LockManager::ContinueInheritedWait(v1::LockRequest& request) {
  const auto lock_of = [](const v1::LockRequest& each) {
    return std::tuple(each.inode(), each.owner(), each.flock(), each.type(), each.first(),
                      each.last());
  };
  const absl::MutexLock lock(&mu_);
  const auto inherited = std::ranges::find(inherited_waits_, lock_of(request), lock_of);
  if (inherited == inherited_waits_.end()) return false;
  request = std::move(*inherited);
  inherited_waits_.erase(inherited);
  decided_early_.insert(request.id().sequence());  // The predecessor may have had the news.
  return true;
}

}  // namespace cairn::client
