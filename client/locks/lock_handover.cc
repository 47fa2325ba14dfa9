// Saves and restores the locks and the waits for a handover (decision 0072), and records them for a
// crash (decision 0073).
#include <algorithm>
#include <tuple>

#include "absl/container/flat_hash_map.h"
#include "absl/hash/hash.h"
#include "cairn/v1/crash_state.pb.h"
#include "client/locks/lock_manager.h"
#include "client/open_file.h"

namespace cairn::client {

void HeldLocks::Describe(const LockOwner& owner, const Holding& holding,
                         v1::SavedLocks::Holding& saved) {
  saved.set_inode(owner.inode.value);
  saved.set_owner(owner.owner);
  saved.set_flock(owner.flock);
  saved.set_pid(holding.pid);
  saved.mutable_ranges()->insert(holding.ranges.begin(), holding.ranges.end());
}

// A program may hold thousands of ranges. The record has one that covers them all.
void HeldLocks::Record(const LockOwner& owner, const Holding& holding) {
  constexpr int kField = v1::CrashState::kLocksFieldNumber;
  constexpr size_t kMaxRecordedRanges = 8;
  if (records_ == nullptr) return;
  const uint64_t id = absl::Hash<std::tuple<uint64_t, uint64_t, uint64_t, bool>>()(
      {owner.session.value, owner.inode.value, owner.owner, owner.flock});
  if (holding.ranges.empty()) return records_->Erase(kField, id);
  v1::RecordedLock record;
  if (holding.ranges.size() <= kMaxRecordedRanges) {
    Describe(owner, holding, *record.mutable_holding());
  } else {
    const Holding covering{
        .pid = holding.pid,
        .ranges = {{holding.ranges.begin()->first, holding.ranges.rbegin()->second}}};
    Describe(owner, covering, *record.mutable_holding());
  }
  record.set_session(owner.session.value);
  record.set_handle(holding.handle);
  records_->Put(kField, id, record);
}

Status HeldLocks::Save(SessionId session, const std::vector<const OpenFile*>& files,
                       v1::SavedLocks& saved) const {
  absl::flat_hash_map<const OpenFile*, uint32_t> indexes;
  for (uint32_t index = 0; index < files.size(); ++index) indexes[files[index]] = index;
  const absl::MutexLock lock(&mu_);
  for (const auto& [owner, holding] : holdings_) {
    if (holding.releasing > 0) return {ErrorCode::kBusy, "a lock is being released"};
    if (holding.ranges.empty() || owner.session != session) continue;
    v1::SavedLocks::Holding& each = *saved.add_holdings();
    Describe(owner, holding, each);
    const auto index = indexes.find(holding.through);
    if (index != indexes.end()) each.set_descriptor_index(index->second);
  }
  return OkStatus();
}

void HeldLocks::Restore(SessionId session, const std::vector<const OpenFile*>& files,
                        const v1::SavedLocks& saved) {
  const absl::MutexLock lock(&mu_);
  for (const v1::SavedLocks::Holding& each : saved.holdings()) {
    const LockOwner owner{session, InodeId(each.inode()), each.owner(), each.flock()};
    Holding& holding = holdings_[owner];
    if (each.has_descriptor_index() && each.descriptor_index() < files.size()) {
      holding.through = files[each.descriptor_index()];
      holding.handle = holding.through->number;
    }
    holding.pid = each.pid();
    holding.requests = 1;
    holding.ranges.insert(each.ranges().begin(), each.ranges().end());
    Record(owner, holding);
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

void LockManager::Restore(SessionId session, const std::vector<const OpenFile*>& files,
                          const v1::SavedLocks& saved) {
  held_.Restore(session, files, saved);
  for (const v1::SavedLocks::Holding& each : saved.holdings()) {
    if (each.has_descriptor_index()) continue;  // Otherwise its file has been closed.
    ReleaseLater({session, InodeId(each.inode()), each.owner(), each.flock()});
  }
  for (const v1::LockRequest& wait : saved.waits()) RecordWait(wait, /*is_queued=*/true);
  const absl::MutexLock lock(&mu_);
  inherited_waits_.assign(saved.waits().begin(), saved.waits().end());
}

void LockManager::RestoreLost(const std::vector<const OpenFile*>& files,
                              const v1::SavedLocks& saved) {
  held_.Restore(kBeforeCrash, files, saved);
}

void LockManager::RecordWait(const v1::LockRequest& request, bool is_queued) {
  constexpr int kField = v1::CrashState::kLockWaitsFieldNumber;
  if (records_ == nullptr) return;
  const uint64_t id = request.id().sequence();
  is_queued ? records_->Put(kField, id, request) : records_->Erase(kField, id);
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
