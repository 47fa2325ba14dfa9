// The part of LeaseTable that serves snapshots and clones. None of its recalls ends a session.
#include <algorithm>
#include <utility>

#include "metaserver/leader/sessions/lease_table.h"
#include "namespace/snapshot_ids.h"

namespace cairn {
namespace {

// The recalls of one session must fit into a frame.
constexpr size_t kMostRecallsOfSlots = 16'000;

}  // namespace

void LeaseTable::BeginPatientChange(std::vector<InodeId> inodes, std::function<void(Change)> go) {
  Begin({.session = SessionId(),
         .inodes = std::move(inodes),
         .is_patient = true,
         .go = std::move(go)});
}

std::set<SessionId> LeaseTable::AskToSettle(const std::vector<InodeId>& inodes,
                                            std::set<SessionId> delegates) {
  ReadyOnExit ready;
  std::set<SessionId> unsettled;
  absl::MutexLock lock(&mu_);
  if (!inodes.empty()) delegates.insert(with_unlisted_files_.begin(), with_unlisted_files_.end());
  for (const InodeId inode : inodes) {
    const auto found = objects_.find(inode);
    if (found == objects_.end()) continue;
    for (Holder& holder : found->second.holders) {
      if (IsDelegated(holder)) delegates.insert(holder.session);
      if (IsDelegated(holder) || holder.mode != v1::LEASE_WRITE) continue;
      unsettled.insert(holder.session);
      const bool shares = HoldsRanges(found->second, holder.session);
      const v1::LeaseMode keep = shares ? v1::LEASE_NONE : v1::LEASE_READ;
      if (holder.keeps > keep) Recall(inode, holder, keep, nullptr, ready);
    }
  }
  for (const SessionId session : delegates) {
    if (!delegations_.contains(session)) continue;
    unsettled.insert(session);
    RecallDelegation(session, InodeId(), nullptr, ready, /*is_patient=*/true);
  }
  return unsettled;
}

bool LeaseTable::RecallSlot(uint32_t slot) {
  ReadyOnExit ready;
  bool is_held = false;
  absl::MutexLock lock(&mu_);
  for (auto at = in_snapshots_.lower_bound(InodeInSlot(slot, InodeId()));
       at != in_snapshots_.end() && SlotOf(*at) == slot; ++at) {
    is_held = true;
    if (questions_.size() >= kMostRecallsOfSlots) break;
    for (Holder& holder : objects_.at(*at).holders) {
      if (IsPlainReader(holder)) Recall(*at, holder, v1::LEASE_NONE, nullptr, ready);
    }
  }
  return is_held;
}

std::shared_ptr<void> LeaseTable::BarDelegation(const std::vector<InodeId>& files) {
  absl::MutexLock lock(&mu_);
  undelegable_.insert(files.begin(), files.end());
  return {nullptr, [this, files](void*) {
            absl::MutexLock end(&mu_);
            for (const InodeId file : files) undelegable_.erase(undelegable_.find(file));
          }};
}

bool LeaseTable::Writes(SessionId session, InodeId inode) const {
  absl::MutexLock lock(&mu_);
  const auto found = objects_.find(inode);
  return found != objects_.end() && IsWriter(found->second, session);
}

}  // namespace cairn
