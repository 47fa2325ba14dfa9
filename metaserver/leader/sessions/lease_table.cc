#include "metaserver/leader/sessions/lease_table.h"

#include <algorithm>
#include <utility>

#include "namespace/snapshot_ids.h"

namespace cairn {

void LeaseTable::Run(const Ready& ready) {
  for (const auto& action : ready) action();
}

LeaseTable::Holder* LeaseTable::Find(Object& object, SessionId session) {
  const auto holder = std::find_if(object.holders.begin(), object.holders.end(),
                                   [&](const Holder& h) { return h.session == session; });
  return holder == object.holders.end() ? nullptr : &*holder;
}

bool LeaseTable::IsWriter(const Object& object, SessionId session) {
  return std::any_of(object.holders.begin(), object.holders.end(), [&](const Holder& holder) {
    return holder.session == session && holder.mode == v1::LEASE_WRITE;
  });
}

// Neither would let go before the other has brought out what it wrote.
bool LeaseTable::WaitsToFlush(const Object& object, SessionId session) {
  return std::any_of(object.queue.begin(), object.queue.end(), [&](const auto& operation) {
    return operation->flushes && operation->session == session;
  });
}

// A writer goes ahead of whoever wants its lease: what it buffers has to get out first. A request
// for a range is for new bytes, so it queues, and shows that the two write at the same time.
bool LeaseTable::GoesAheadAsWriter(const Operation& operation, Object& object) {
  if (!IsWriter(object, operation.session) || HoldsRanges(object, operation.session)) return false;
  return !operation.range || Find(object, operation.session)->keeps != v1::LEASE_NONE;
}

bool LeaseTable::MayBegin(const Operation& operation, const Object& object) {
  if (operation.range) return object.changers.empty() && InTheWayOfRange(operation, object).empty();
  const bool ignores_contents =
      (operation.removes || operation.is_metadata) && operation.session != SessionId();
  const bool clear =
      std::all_of(object.holders.begin(), object.holders.end(), [&](const Holder& holder) {
        return holder.session == operation.session || (holder.has_ended && ignores_contents) ||
               (operation.flushes && holder.keeps == v1::LEASE_NONE &&
                WaitsToFlush(object, holder.session));
      });
  const bool shares = std::ranges::any_of(
      object.changers, [&](SessionId changer) { return changer != operation.session; });
  if (shares && (operation.removes || (object.removals > 0 && !operation.flushes))) return false;
  return clear && !object.alone && (!operation.alone || object.changers.empty());
}

void LeaseTable::Admit(SessionId session) {
  ReadyOnExit ready;
  absl::MutexLock lock(&mu_);
  sessions_.try_emplace(session);
  if (strangers_.erase(session) > 0) WakeHeldBack(ready);
}

void LeaseTable::Abandon() {
  absl::MutexLock lock(&mu_);
  std::vector<OperationPointer> waiting = std::exchange(held_back_, {});
  for (auto& [inode, object] : std::exchange(objects_, {})) {
    waiting.insert(waiting.end(), object.queue.begin(), object.queue.end());
  }
  for (const OperationPointer& operation : waiting) Through(operation, left_over_);
  ++reign_;  // what began before ends nothing from now on
  asked_.clear();
  in_snapshots_.clear();
  for (const auto& [number, question] : std::exchange(questions_, {})) {
    if (question.told) left_over_.push_back([told = question.told] { told(v1::RecallAnswer()); });
  }
  for (auto& [session, delegation] : std::exchange(delegations_, {})) {
    left_over_.insert(left_over_.end(), delegation.waiters.begin(), delegation.waiters.end());
  }
  waits_.Clear();
  sessions_.clear();
  lease_count_ = 0;
  openers_.clear();
  presumed_.clear();
  with_unlisted_files_.clear();
  shut_out_.clear();
  strangers_.clear();
}

void LeaseTable::Restore(Term term, const std::vector<SessionId>& readers,
                         const std::vector<std::pair<SessionId, InodeId>>& writers,
                         const std::vector<std::pair<SessionId, InodeId>>& delegated,
                         const std::vector<std::pair<SessionId, InodeId>>& sharers) {
  Abandon();
  absl::MutexLock lock(&mu_);
  // An answer to a recall of an earlier term must not be taken for one of this.
  last_recall_ = std::max(last_recall_, term.value << 32);
  strangers_ = {readers.begin(), readers.end()};
  strangers_until_ = clock_.Now() + timing::kMountLeaseEnded;
  for (const auto& [session, inode] : writers) Put(session, inode, v1::LEASE_WRITE);
  for (const auto& [session, inode] : sharers) {
    PutSharer(session, inode).JoinWithUnknownRanges(session);
  }
  for (const auto& [session, inode] : delegated) RestoreDelegation(session, inode);
}

v1::LeaseMode LeaseTable::Grant(SessionId session, InodeId inode) {
  ReadyOnExit ready;
  absl::MutexLock lock(&mu_);
  return Grant(session, inode, ready);
}

v1::LeaseMode LeaseTable::Grant(SessionId session, InodeId inode, Ready& ready) {
  const auto leases = sessions_.find(session);
  if (leases == sessions_.end() || FindDelegateOfAll(session) != SessionId()) return v1::LEASE_NONE;
  const auto found = objects_.find(inode);
  if (found != objects_.end()) {
    Object& object = found->second;
    if (const Holder* holder = Find(object, session); holder != nullptr) {
      leases->second.splice(leases->second.end(), leases->second, holder->age);
      return UsableMode(object, *holder);
    }
    const auto is_own = [&](SessionId changer) { return changer == session; };
    const bool taken =
        !object.queue.empty() ||
        !std::all_of(object.changers.begin(), object.changers.end(), is_own) ||
        std::any_of(object.holders.begin(), object.holders.end(),
                    [](const Holder& holder) { return holder.mode == v1::LEASE_WRITE; });
    if (taken || FindDelegate(inode, session) != nullptr) return v1::LEASE_NONE;
  }
  // Such a session does not answer, or writes them all.
  const bool many = leases->second.size() >= 2 * most_leases_ && lease_count_ >= 2 * room_;
  if (!many) Put(session, inode, v1::LEASE_READ);
  if (HasTooMany(leases->second)) RecallOldest(session, ready);
  return many ? v1::LEASE_NONE : v1::LEASE_READ;
}

v1::LeaseMode LeaseTable::ModeOf(SessionId session, InodeId inode) const {
  absl::MutexLock lock(&mu_);
  const auto found = objects_.find(inode);
  if (found == objects_.end()) return v1::LEASE_NONE;
  for (const Holder& holder : found->second.holders) {
    if (holder.session == session) return UsableMode(found->second, holder);
  }
  return v1::LEASE_NONE;
}

void LeaseTable::BeginChange(SessionId session, std::vector<InodeId> inodes,
                             std::function<void(Change)> go, Refuse refuse) {
  Begin({.session = session,
         .inodes = std::move(inodes),
         .go = std::move(go),
         .refuse = std::move(refuse)});
}

void LeaseTable::BeginMetadataChange(SessionId session, std::vector<InodeId> inodes,
                                     std::function<void(Change)> go, Refuse refuse) {
  Begin({.session = session,
         .inodes = std::move(inodes),
         .is_metadata = true,
         .go = std::move(go),
         .refuse = std::move(refuse)});
}

void LeaseTable::BeginRemoval(SessionId session, std::vector<InodeId> inodes,
                              std::function<void(Change)> go, Refuse refuse) {
  std::erase(inodes, InodeId(0));  // It stands for an absent name, which all removals would share.
  Begin({.session = session,
         .inodes = std::move(inodes),
         .removes = true,
         .go = std::move(go),
         .refuse = std::move(refuse)});
}

std::function<bool()> LeaseTable::BeginCancellableRemoval(std::vector<InodeId> inodes,
                                                          std::function<void(Change)> go) {
  std::erase(inodes, InodeId(0));
  const std::weak_ptr<Operation> waiting = Begin(
      {.session = SessionId(), .inodes = std::move(inodes), .removes = true, .go = std::move(go)});
  return [this, waiting] {
    const OperationPointer operation = waiting.lock();
    return operation != nullptr && Cancel(operation);
  };
}

bool LeaseTable::Cancel(const OperationPointer& operation) {
  Ready ready;
  uint64_t reign = 0;
  {
    absl::MutexLock lock(&mu_);
    if (std::erase(held_back_, operation) > 0) return true;
    if (operation->begun >= operation->inodes.size()) return false;
    const InodeId awaited = operation->inodes[operation->begun];
    const auto found = objects_.find(awaited);
    if (found == objects_.end() || std::erase(found->second.queue, operation) == 0) return false;
    operation->inodes.resize(operation->begun);
    reign = reign_;
    Wake(awaited, ready);
  }
  Run(ready);
  End(*operation, reign);
  return true;
}

void LeaseTable::BeginCommit(SessionId session, InodeId inode, std::function<void(Change)> go) {
  Begin({.session = session, .inodes = {inode}, .flushes = true, .go = std::move(go)});
}

void LeaseTable::BeginWriting(SessionId session, InodeId inode, bool flushes,
                              std::function<void(Change)> go) {
  Begin({.session = session,
         .inodes = {inode},
         .alone = true,
         .flushes = flushes,
         .go = std::move(go)});
}

LeaseTable::OperationPointer LeaseTable::Begin(Operation begun) {
  std::vector<InodeId>& inodes = begun.inodes;
  std::sort(inodes.begin(), inodes.end());
  inodes.erase(std::unique(inodes.begin(), inodes.end()), inodes.end());
  auto operation = std::make_shared<Operation>(std::move(begun));
  ReadyOnExit ready;
  absl::MutexLock lock(&mu_);
  if (StrangersMatterTo(operation->session)) {
    held_back_.push_back(operation);
  } else {
    Advance(operation, ready);
  }
  return operation;
}

void LeaseTable::Advance(const OperationPointer& operation, Ready& ready) {
  for (; operation->begun < operation->inodes.size(); ++operation->begun) {
    const InodeId inode = operation->inodes[operation->begun];
    Object& object = objects_[inode];
    // Nobody caches a shared file, and no change begins before the sharer has committed.
    if (operation->flushes && !operation->alone && HoldsRanges(object, operation->session)) {
      operation->inodes.clear();
      break;
    }
    const bool as_writer = GoesAheadAsWriter(*operation, object);
    const bool begins = as_writer || (object.queue.empty() && MayBegin(*operation, object));
    if (!begins) {
      operation->wait =
          waits_.Begin(operation->session, RivalOf(object, operation->session), inode);
      if (operation->range) RecallIfTooManyRanges(operation->session, inode, ready);
      const bool goes_ahead = operation->flushes && Find(object, operation->session) != nullptr;
      object.queue.insert(goes_ahead ? object.queue.begin() : object.queue.end(), operation);
      if (goes_ahead || object.queue.size() == 1 || operation->range) Wake(inode, ready);
      return;
    }
    if (operation->range) *operation->shares = !as_writer && WouldShare(*operation, object);
    object.changers.push_back(operation->session);
    object.removals += operation->removes ? 1 : 0;
    object.alone = object.alone || operation->alone;
  }
  Through(operation, ready);
}

void LeaseTable::Through(const OperationPointer& operation, Ready& ready) {
  operation->wait = nullptr;
  const Change change(nullptr,
                      [this, operation, reign = reign_](void*) { End(*operation, reign); });
  ready.push_back([operation, change] { std::exchange(operation->go, nullptr)(change); });
}

void LeaseTable::Wake(InodeId inode, Ready& ready) {
  for (;;) {
    const auto found = objects_.find(inode);
    if (found == objects_.end()) return;
    Object& object = found->second;
    if (object.queue.empty()) {
      if (!object.holders.empty() || !object.changers.empty()) return;
      if (IsInSnapshot(inode)) in_snapshots_.erase(inode);
      return objects_.erase(found);
    }
    const OperationPointer operation = object.queue.front();
    if (const Holder* delegate = FindDelegate(inode, operation->session)) {
      delegations_.at(delegate->session).blocked.insert(inode);
      return RecallDelegation(delegate->session, inode, nullptr, ready, operation->is_patient);
    }
    if (!MayBegin(*operation, object)) {
      if (operation->range) return RecallForRange(*operation, object, ready);
      for (Holder& holder : object.holders) {
        if (holder.session == operation->session || holder.keeps == v1::LEASE_NONE) continue;
        Recall(inode, holder, v1::LEASE_NONE, nullptr, ready);
      }
      if (!MayBegin(*operation, object)) return;
    }
    if (operation->range) *operation->shares = WouldShare(*operation, object);
    object.queue.pop_front();
    object.changers.push_back(operation->session);
    object.removals += operation->removes ? 1 : 0;
    object.alone = operation->alone;
    ++operation->begun;
    Advance(operation, ready);
  }
}

void LeaseTable::End(const Operation& operation, uint64_t reign) {
  ReadyOnExit ready;
  absl::MutexLock lock(&mu_);
  if (reign != reign_) return;
  for (const InodeId inode : operation.inodes) {
    Object& object = objects_.at(inode);
    object.changers.erase(
        std::find(object.changers.begin(), object.changers.end(), operation.session));
    object.removals -= operation.removes ? 1 : 0;
    if (object.changers.empty()) object.alone = false;
    Wake(inode, ready);
  }
}

void LeaseTable::MakeWriter(SessionId session, InodeId inode) {
  ReadyOnExit ready;
  absl::MutexLock lock(&mu_);
  const auto leases = sessions_.find(session);
  if (leases == sessions_.end()) return;
  const auto found = objects_.find(inode);
  const bool alone = found == objects_.end() ||
                     std::all_of(found->second.holders.begin(), found->second.holders.end(),
                                 [&](const Holder& holder) { return holder.session == session; });
  if (!alone) return;
  Put(session, inode, v1::LEASE_WRITE);
  DropRanges(objects_.at(inode), session);
  if (HasTooMany(leases->second)) RecallOldest(session, ready);
}

void LeaseTable::StopWriting(SessionId session, InodeId inode) {
  ReadyOnExit ready;
  absl::MutexLock lock(&mu_);
  const auto found = objects_.find(inode);
  if (found == objects_.end()) return;
  Holder* holder = Find(found->second, session);
  if (holder == nullptr || holder->mode != v1::LEASE_WRITE) return;
  if (!HoldsRanges(found->second, session)) {
    holder->mode = v1::LEASE_READ;
  } else if (holder->keeps != v1::LEASE_NONE) {  // A late answer would end its next ranges.
    Lower(session, inode, v1::LEASE_NONE, ready);
  }
}

bool LeaseTable::AnotherWrites(SessionId session, InodeId inode) const {
  absl::MutexLock lock(&mu_);
  const auto found = objects_.find(inode);
  return found != objects_.end() &&
         std::any_of(found->second.holders.begin(), found->second.holders.end(),
                     [&](const Holder& holder) {
                       return holder.session != session && holder.mode == v1::LEASE_WRITE;
                     });
}

bool LeaseTable::AnotherHolds(SessionId session, InodeId inode) const {
  absl::MutexLock lock(&mu_);
  const auto found = objects_.find(inode);
  return found != objects_.end() &&
         std::ranges::any_of(found->second.holders,
                             [&](const Holder& holder) { return holder.session != session; });
}

void LeaseTable::Lower(SessionId session, InodeId inode, v1::LeaseMode mode, Ready& ready) {
  const auto found = objects_.find(inode);
  if (found == objects_.end()) return;
  Holder* holder = Find(found->second, session);
  if (holder == nullptr) return;
  holder->mode = std::min(holder->mode, mode);
  DropRanges(found->second, session);
  if (holder->mode == v1::LEASE_NONE) {
    if (const auto leases = sessions_.find(session); leases != sessions_.end()) {
      leases->second.erase(holder->age);
    }
    std::erase_if(found->second.holders, [&](const Holder& h) { return h.session == session; });
    --lease_count_;
  } else if (holder->keeps == mode) {
    holder->keeps = v1::LEASE_WRITE;  // no other recall is under way
  }
  Wake(inode, ready);
}

void LeaseTable::Put(SessionId session, InodeId inode, v1::LeaseMode mode) {
  Leases& leases = sessions_[session];
  Object& object = objects_[inode];
  if (Holder* holder = Find(object, session); holder != nullptr) {
    holder->mode = std::max(holder->mode, mode);
  } else {
    object.holders.push_back({session, mode, v1::LEASE_WRITE, leases.insert(leases.end(), inode)});
    ++lease_count_;
    if (IsInSnapshot(inode)) in_snapshots_.insert(inode);
  }
}

void LeaseTable::Forget(InodeId inode) {
  ReadyOnExit ready;
  absl::MutexLock lock(&mu_);
  const auto found = objects_.find(inode);
  if (found == objects_.end()) return;
  found->second.ranges.reset();
  for (const Holder& holder : std::exchange(found->second.holders, {})) {
    const auto leases = sessions_.find(holder.session);
    if (leases != sessions_.end()) leases->second.erase(holder.age);
    --lease_count_;
  }
  Wake(inode, ready);
}

// A session may have millions, so others get the lock in between.
void LeaseTable::DropPlainReadLeases(SessionId session) {
  constexpr size_t kLeasesPerStep = 1024;
  for (size_t steps = LeasesOf(session) / kLeasesPerStep; steps > 0; --steps) {
    ReadyOnExit ready;
    absl::MutexLock lock(&mu_);
    const auto found = sessions_.find(session);
    if (found == sessions_.end()) return;
    Leases& leases = found->second;
    for (size_t i = 0; i < kLeasesPerStep && !leases.empty(); ++i) {
      const InodeId oldest = leases.front();
      leases.splice(leases.end(), leases, leases.begin());
      if (!IsPlainReader(*Find(objects_.at(oldest), session))) continue;
      Lower(session, oldest, v1::LEASE_NONE, ready);
    }
  }
}

void LeaseTable::Drop(SessionId session, const std::set<InodeId>& kept) {
  DropPlainReadLeases(session);
  notices_.Forget(session);
  ReadyOnExit ready;
  absl::MutexLock lock(&mu_);
  waits_.Forget(session);
  shut_out_.erase(session);
  if (!kept.empty()) shut_out_.insert(session);
  const auto is_kept = [&](InodeId inode) ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    const auto object = kept.contains(inode) ? objects_.find(inode) : objects_.end();
    return object != objects_.end() && IsWriter(object->second, session);
  };
  openers_.erase(session);
  std::erase_if(presumed_, [&](const auto& presumed) { return presumed.second == session; });
  if (strangers_.erase(session) > 0) WakeHeldBack(ready);
  std::vector<uint64_t> unanswered;
  for (const auto& [number, question] : questions_) {
    if (question.holder == session && !is_kept(question.inode)) unanswered.push_back(number);
  }
  for (const uint64_t number : unanswered) {
    if (questions_.contains(number)) Settle(number, v1::RecallAnswer(), ready);
  }
  if (const auto leases = sessions_.find(session); leases != sessions_.end()) {
    for (const InodeId inode : std::vector(leases->second.begin(), leases->second.end())) {
      if (is_kept(inode)) {
        Find(objects_.at(inode), session)->has_ended = true;
        Wake(inode, ready);
      } else {
        Lower(session, inode, v1::LEASE_NONE, ready);
      }
    }
    if (kept.empty()) sessions_.erase(session);
  }
  EndDelegation(session, ready);
}

bool LeaseTable::StrangersMatterTo(SessionId session) const {
  if (strangers_.empty() || clock_.Now() >= strangers_until_) return false;
  return strangers_.size() > 1 || !strangers_.contains(session);
}

void LeaseTable::WakeHeldBack(Ready& ready) {
  std::vector<OperationPointer> waiting = std::exchange(held_back_, {});
  for (OperationPointer& operation : waiting) {
    if (StrangersMatterTo(operation->session)) {
      held_back_.push_back(std::move(operation));
    } else {
      Advance(operation, ready);
    }
  }
}

SessionId LeaseTable::RivalOf(const Object& object, SessionId session) {
  for (const Holder& holder : object.holders) {
    if (holder.session != session) return holder.session;
  }
  return object.changers.empty() ? session : object.changers.front();
}

std::vector<LeaseWaits::Summary> LeaseTable::RecentWaitsOf(SessionId session,
                                                           Duration interval) const {
  absl::MutexLock lock(&mu_);
  return waits_.Summarize(session, interval);
}

size_t LeaseTable::LeasesOf(SessionId session) const {
  absl::MutexLock lock(&mu_);
  const auto leases = sessions_.find(session);
  return leases == sessions_.end() ? 0 : leases->second.size();
}

}  // namespace cairn
