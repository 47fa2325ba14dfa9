#include "client/locks/held_locks.h"

#include <algorithm>
#include <iterator>

#include "client/open_file.h"
#include "common/backoff.h"

namespace cairn::client {

namespace {

using Ranges = std::map<uint64_t, uint64_t>;

// Removes [first, last] from the ranges.
void Cut(Ranges& ranges, uint64_t first, uint64_t last) {
  auto range = ranges.upper_bound(first);
  if (range != ranges.begin()) --range;
  while (range != ranges.end() && range->first <= last) {
    const auto [begin, end] = *range;
    if (end < first) {
      ++range;
      continue;
    }
    range = ranges.erase(range);
    if (begin < first) ranges[begin] = first - 1;
    if (end > last) ranges[last + 1] = end;
  }
}

}  // namespace

uint64_t HeldLocks::Begin(const LockOwner& owner, const OpenFile* through, const Deadline& deadline,
                          uint32_t pid) {
  absl::MutexLock lock(&mu_);
  const auto is_free = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    const auto holding = holdings_.find(owner);
    return holding == holdings_.end() || holding->second.releasing == 0;
  };
  AwaitUntil(mu_, is_free, deadline);
  Holding& holding = holdings_[owner];
  holding.through = through;
  holding.handle = through == nullptr ? 0 : through->number.load();
  holding.pid = pid;
  ++holding.in_flight;
  return ++holding.requests;
}

void HeldLocks::End(std::map<LockOwner, Holding>::iterator holding) {
  --holding->second.in_flight;
  if (holding->second.empty()) holdings_.erase(holding);
}

void HeldLocks::EndRefused(const LockOwner& owner) {
  absl::MutexLock lock(&mu_);
  const auto holding = holdings_.find(owner);
  if (holding != holdings_.end()) End(holding);
}

void HeldLocks::EndGranted(const LockOwner& owner, uint64_t first, uint64_t last) {
  absl::MutexLock lock(&mu_);
  const auto holding = holdings_.find(owner);
  if (holding == holdings_.end()) return;  // The session was lost meanwhile.
  Cut(holding->second.ranges, first, last);
  holding->second.ranges[first] = last;
  Record(owner, holding->second);
  End(holding);
}

void HeldLocks::Close(Holding& holding) {
  holding.last_request_at_close = holding.requests;
  ++holding.releasing;
}

bool HeldLocks::BeginRelease(const LockOwner& owner, std::optional<uint64_t> last_request) {
  absl::MutexLock lock(&mu_);
  const auto holding = holdings_.find(owner);
  if (holding == holdings_.end()) return false;
  if (last_request && holding->second.requests != *last_request) return false;
  Close(holding->second);
  return true;
}

std::vector<LockOwner> HeldLocks::BeginReleases(const OpenFile* through, SessionId session,
                                                InodeId inode) {
  absl::MutexLock lock(&mu_);
  std::vector<LockOwner> owners;
  for (auto at = holdings_.lower_bound({session, inode, 0, false}); at != holdings_.end(); ++at) {
    if (at->first.session != session || at->first.inode != inode) break;
    if (at->second.through != through) continue;
    Close(at->second);
    owners.push_back(at->first);
  }
  return owners;
}

std::optional<LockOwner> HeldLocks::FindFlock(const OpenFile* through, SessionId session,
                                              InodeId inode) const {
  absl::MutexLock lock(&mu_);
  for (auto at = holdings_.lower_bound({session, inode, 0, false}); at != holdings_.end(); ++at) {
    if (at->first.session != session || at->first.inode != inode) break;
    if (at->first.flock && at->second.through == through) return at->first;
  }
  return std::nullopt;
}

void HeldLocks::EndRelease(const LockOwner& owner) {
  absl::MutexLock lock(&mu_);
  const auto holding = holdings_.find(owner);
  if (holding == holdings_.end()) return;  // The session was lost meanwhile.
  --holding->second.releasing;
  if (holding->second.empty()) holdings_.erase(holding);
}

bool HeldLocks::BeginTakingBack(const LockOwner& owner, uint64_t number, bool had_some) {
  absl::MutexLock lock(&mu_);
  const auto holding = holdings_.find(owner);
  if (holding == holdings_.end() || holding->second.requests != number) return false;
  if (had_some && holding->second.last_request_at_close < number) return false;
  ++holding->second.releasing;
  return true;
}

uint64_t HeldLocks::Mark(const LockOwner& owner) const {
  absl::MutexLock lock(&mu_);
  const auto holding = holdings_.find(owner);
  const bool idle = holding != holdings_.end() && holding->second.in_flight == 0;
  return idle ? holding->second.requests : 0;
}

void HeldLocks::LetGo(const LockOwner& owner, uint64_t first, uint64_t last, uint64_t mark) {
  absl::MutexLock lock(&mu_);
  const auto holding = holdings_.find(owner);
  if (holding == holdings_.end()) return;
  Holding& held = holding->second;
  if (held.requests != mark || held.in_flight > 0) return;
  Cut(held.ranges, first, last);
  Record(owner, held);
  if (held.empty()) holdings_.erase(holding);
}

void HeldLocks::Forget(const LockOwner& owner) {
  absl::MutexLock lock(&mu_);
  if (holdings_.erase(owner) > 0) Record(owner, {});
}

bool HeldLocks::MayHold(const LockOwner& owner) const {
  absl::MutexLock lock(&mu_);
  return holdings_.contains(owner);
}

bool HeldLocks::MayHold(const LockOwner& owner, uint64_t first, uint64_t last) const {
  absl::MutexLock lock(&mu_);
  const auto holding = holdings_.find(owner);
  if (holding == holdings_.end()) return false;
  const Ranges& ranges = holding->second.ranges;
  const auto after = ranges.upper_bound(last);
  return after != ranges.begin() && std::prev(after)->second >= first;
}

uint64_t HeldLocks::LastRequest(const LockOwner& owner) const {
  absl::MutexLock lock(&mu_);
  const auto holding = holdings_.find(owner);
  return holding == holdings_.end() ? 0 : holding->second.requests;
}

std::vector<LostLock> HeldLocks::HeldOutside(SessionId session) const {
  absl::MutexLock lock(&mu_);
  std::vector<LostLock> locks;
  // The holdings are sorted by session, so the others lie at the two ends.
  const auto collect = [&](auto holding, const auto& end) {
    for (; holding != end && holding->first.session != session; ++holding) {
      if (holding->second.ranges.empty()) continue;
      locks.push_back({holding->first.session, holding->first.inode, holding->second.pid});
    }
    return holding != end;
  };
  const bool found_session = collect(holdings_.begin(), holdings_.end());
  if (found_session) collect(holdings_.rbegin(), holdings_.rend());
  return locks;
}

std::vector<InodeId> HeldLocks::InodesOf(SessionId session) const {
  absl::MutexLock lock(&mu_);
  std::vector<InodeId> inodes;
  for (const auto& [owner, holding] : holdings_) {
    if (owner.session == session) inodes.push_back(owner.inode);
  }
  return inodes;
}

}  // namespace cairn::client
