// The part of LeaseTable that knows which inodes a session may change by itself (rule L12).
#include <algorithm>
#include <atomic>
#include <memory>
#include <utility>

#include "metaserver/leader/sessions/lease_table.h"
#include "namespace/delegation_bug.h"

namespace cairn {

bool LeaseTable::IsDelegated(const Holder& holder) const {
  if (holder.delegation == 0) return false;
  const auto found = delegations_.find(holder.session);
  return found != delegations_.end() && found->second.number == holder.delegation;
}

const LeaseTable::Holder* LeaseTable::FindDelegate(InodeId inode, SessionId except) const {
  const auto found = objects_.find(inode);
  if (found == objects_.end()) return nullptr;
  for (const Holder& holder : found->second.holders) {
    if (holder.session != except && IsDelegated(holder)) return &holder;
  }
  return nullptr;
}

SessionId LeaseTable::FindDelegateOfAll(SessionId except) const {
  for (const SessionId session : with_unlisted_files_) {
    if (session != except) return session;
  }
  return SessionId();
}

void LeaseTable::RestoreUnlistedFiles(SessionId session) {
  absl::MutexLock lock(&mu_);
  Delegation& delegation = delegations_[session];
  if (delegation.number == 0) delegation.number = ++last_delegation_;
  with_unlisted_files_.insert(session);
}

bool LeaseTable::HasUnlistedFiles(SessionId session) const {
  absl::MutexLock lock(&mu_);
  return with_unlisted_files_.contains(session);
}

LeaseTable::Holder& LeaseTable::PutDelegated(SessionId session, InodeId inode) {
  Put(session, inode, v1::LEASE_READ);
  Delegation& delegation = delegations_[session];
  if (delegation.number == 0) delegation.number = ++last_delegation_;
  Holder& holder = *Find(objects_.at(inode), session);
  holder.delegation = delegation.number;
  return holder;
}

bool LeaseTable::IsUsedByOthers(SessionId session, InodeId inode) const {
  if (presumed_.contains(inode) || FindDelegateOfAll(session) != SessionId()) return true;
  const auto found = objects_.find(inode);
  if (found == objects_.end()) return false;
  const Object& object = found->second;
  const auto is_other = [&](SessionId user) { return user != session; };
  const bool has_readers = !DelegationBugIs(DelegationBug::kGrantedDespiteReaders) &&
                           std::ranges::any_of(object.holders, is_other, &Holder::session);
  const auto question = asked_.lower_bound({inode, 0});
  const bool is_recalled = question != asked_.end() && question->first == inode;
  return has_readers || is_recalled || object.ranges != nullptr || !object.queue.empty() ||
         std::ranges::any_of(object.changers, is_other);
}

v1::LeaseMode LeaseTable::TryDelegate(SessionId session, InodeId inode) {
  absl::MutexLock lock(&mu_);
  const auto delegation = delegations_.find(session);
  const bool is_ending = delegation != delegations_.end() && delegation->second.recall != 0;
  if (is_ending || !sessions_.contains(session) || StrangersMatterTo(session) ||
      IsUsedByOthers(session, inode) || undelegable_.contains(inode)) {
    return v1::LEASE_NONE;
  }
  return PutDelegated(session, inode).mode;
}

void LeaseTable::NoteDelegatedUse(SessionId session, InodeId inode, v1::LeaseMode mode) {
  ReadyOnExit ready;
  absl::MutexLock lock(&mu_);
  if (!sessions_.contains(session)) return;
  PutDelegated(session, inode).mode = mode;
  DropRanges(objects_.at(inode), session);  // A new leader may have taken it for a sharer.
  if (HasTooMany(sessions_.at(session))) RecallOldest(session, ready);
}

void LeaseTable::RestoreDelegation(SessionId session, InodeId inode) {
  // A file that another living session writes was never delegated, although its directory is.
  const auto is_other = [&](const Holder& holder) ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return holder.session != session && strangers_.contains(holder.session);
  };
  if (std::ranges::none_of(objects_[inode].holders, is_other)) PutDelegated(session, inode);
}

bool LeaseTable::IsDelegatedTo(SessionId session, InodeId inode) const {
  absl::MutexLock lock(&mu_);
  const Holder* holder = FindDelegate(inode, SessionId());
  return holder != nullptr && holder->session == session;
}

size_t LeaseTable::CountDelegations(SessionId except) const {
  absl::MutexLock lock(&mu_);
  return delegations_.size() - delegations_.count(except);
}

void LeaseTable::RecallDelegation(SessionId holder, InodeId wanted, std::function<void()> ended,
                                  Ready& ready, bool is_patient) {
  Delegation& delegation = delegations_.at(holder);
  if (ended) delegation.waiters.push_back(std::move(ended));
  if (!is_patient && !std::exchange(delegation.is_urgent, true)) delegation.recalled = clock_.Now();
  if (delegation.recall != 0) return;
  delegation.recall = ++last_recall_;
  v1::Recall recall;
  recall.set_number(delegation.recall);
  recall.set_inode(wanted.value);
  recall.set_delegation(true);
  ready.push_back([this, holder, recall] {
    notices_.Recall(holder, recall);
    // A delegation that has ended meanwhile would be recalled for ever, because no answer comes.
    absl::ReleasableMutexLock lock(&mu_);
    const auto found = delegations_.find(holder);
    const bool lasts = found != delegations_.end() && found->second.recall == recall.number();
    lock.Release();
    if (!lasts) notices_.Answered(holder, recall.number());
  });
}

bool LeaseTable::DeferIfDelegated(SessionId session, const std::vector<InodeId>& inodes,
                                  const std::function<void()>& again) {
  ReadyOnExit ready;
  absl::MutexLock lock(&mu_);
  for (const InodeId inode : inodes) {
    const Holder* delegate = FindDelegate(inode, session);
    const SessionId holder = delegate != nullptr ? delegate->session : FindDelegateOfAll(session);
    if (holder == SessionId()) continue;
    const std::shared_ptr<void> wait = waits_.Begin(session, holder, inode);
    RecallDelegation(
        holder, inode,
        [again, wait] {
          if (again) again();
        },
        ready);
    return true;
  }
  return false;
}

void LeaseTable::RecallDelegationOf(SessionId session) {
  ReadyOnExit ready;
  absl::MutexLock lock(&mu_);
  if (delegations_.contains(session)) RecallDelegation(session, InodeId(), nullptr, ready);
}

void LeaseTable::RecallAllDelegations(std::function<void()> ended) {
  const auto left = std::make_shared<std::atomic<size_t>>(1);
  const auto count_down = [left, ended = std::move(ended)] {
    if (left->fetch_sub(1) == 1) ended();
  };
  Ready ready;
  {
    absl::MutexLock lock(&mu_);
    for (const auto& [session, unused] : delegations_) {
      left->fetch_add(1);
      RecallDelegation(session, InodeId(0), count_down, ready);
    }
  }
  Run(ready);
  count_down();
}

void LeaseTable::EndDelegation(SessionId session) {
  ReadyOnExit ready;
  absl::MutexLock lock(&mu_);
  EndDelegation(session, ready);
}

void LeaseTable::EndDelegation(SessionId session, Ready& ready) {
  auto node = delegations_.extract(session);
  if (node.empty()) return;
  with_unlisted_files_.erase(session);
  Delegation& delegation = node.mapped();
  ready.push_back(
      [this, session, recall = delegation.recall] { notices_.Answered(session, recall); });
  for (auto& waiter : delegation.waiters) ready.push_back(std::move(waiter));
  for (const InodeId inode : delegation.blocked) Wake(inode, ready);
}

void LeaseTable::NoteDelegationProgress(SessionId session) {
  absl::MutexLock lock(&mu_);
  const auto delegation = delegations_.find(session);
  if (delegation != delegations_.end()) delegation->second.recalled = clock_.Now();
}

// A mount needs only the log to return a delegation, so one that listens gets no more time.
void LeaseTable::FindSilentDelegates(std::vector<SessionId>& to_shut_out) {
  for (const auto& [session, delegation] : delegations_) {
    if (!delegation.is_urgent || shut_out_.contains(session)) continue;
    const std::optional<Duration> gone = notices_.GoneFor(session);
    const bool dead = gone && *gone >= timing::kRecallClosed;
    if (!dead && draining_.contains(session)) continue;
    if (!dead && clock_.Now() - delegation.recalled < timing::kRecall) continue;
    shut_out_.insert(session);
    to_shut_out.push_back(session);
  }
}

}  // namespace cairn
