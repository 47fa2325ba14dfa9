// The part of LeaseTable that lets several sessions write ranges of one file (rule L15).
#include <algorithm>
#include <memory>
#include <utility>

#include "metaserver/leader/sessions/lease_table.h"

namespace cairn {

bool LeaseTable::HoldsRanges(const Object& object, SessionId session) {
  return object.ranges != nullptr && object.ranges->Has(session);
}

v1::LeaseMode LeaseTable::UsableMode(const Object& object, const Holder& holder) {
  return HoldsRanges(object, holder.session) ? v1::LEASE_NONE : std::min(holder.mode, holder.keeps);
}

void LeaseTable::DropRanges(Object& object, SessionId session) {
  if (object.ranges == nullptr) return;
  object.ranges->Remove(session);
  if (object.ranges->sessions() == 0) object.ranges.reset();
}

RangeTable& LeaseTable::PutSharer(SessionId session, InodeId inode) {
  Put(session, inode, v1::LEASE_WRITE);
  std::unique_ptr<RangeTable>& ranges = objects_.at(inode).ranges;
  if (ranges == nullptr) ranges = std::make_unique<RangeTable>();
  ranges->Join(session);
  return *ranges;
}

// Sessions that hand a file to each other never wait at the same time, so each gets all of it.
bool LeaseTable::WouldShare(const Operation& operation, const Object& object) {
  if (!operation.range) return false;
  const auto is_rival = [&](const OperationPointer& other) {
    return other->range && other->session != operation.session;
  };
  if (std::ranges::any_of(object.queue, is_rival)) return true;
  if (object.ranges == nullptr || object.ranges->WritesAlone(operation.session)) return false;
  return object.ranges->sessions() > (object.ranges->Has(operation.session) ? 1 : 0);
}

// A session that begins to share must give up its own lease on the whole file too, because nobody
// would recall what it has cached. It also waits for its own recall, whose answer ends all ranges.
std::vector<SessionId> LeaseTable::InTheWayOfRange(const Operation& operation,
                                                   const Object& object) {
  const bool shares = WouldShare(operation, object);
  std::set<SessionId> overlapping;
  if (object.ranges != nullptr) {
    overlapping = object.ranges->Overlapping(operation.session, *operation.range);
  }
  std::vector<SessionId> in_the_way;
  for (const Holder& holder : object.holders) {
    const bool has_ranges = HoldsRanges(object, holder.session);
    const bool stays =
        holder.session == operation.session
            ? holder.keeps != v1::LEASE_NONE &&
                  (!shares || (has_ranges && !object.ranges->HasTooMany(holder.session)))
            : shares && has_ranges && !overlapping.contains(holder.session);
    if (!stays) in_the_way.push_back(holder.session);
  }
  return in_the_way;
}

void LeaseTable::RecallForRange(const Operation& operation, Object& object, Ready& ready) {
  if (object.ranges != nullptr &&
      !object.ranges->Overlapping(operation.session, *operation.range).empty()) {
    object.ranges->NoteOverlap();
  }
  for (const SessionId session : InTheWayOfRange(operation, object)) {
    Holder& holder = *Find(object, session);
    if (holder.keeps == v1::LEASE_NONE) continue;
    Recall(operation.inodes.front(), holder, v1::LEASE_NONE, nullptr, ready);
  }
}

// Sharers use up their shares together, so each flushes at once and not only when its turn comes.
void LeaseTable::RecallIfTooManyRanges(SessionId session, InodeId inode, Ready& ready) {
  Object& object = objects_.at(inode);
  if (object.ranges == nullptr || !object.ranges->HasTooMany(session)) return;
  Holder& holder = *Find(object, session);
  if (holder.keeps != v1::LEASE_NONE) Recall(inode, holder, v1::LEASE_NONE, nullptr, ready);
}

void LeaseTable::BeginWritingRange(SessionId session, InodeId inode, const v1::WriteRange& range,
                                   std::function<void(Change, bool shares)> go) {
  const auto shares = std::make_shared<bool>(false);
  Begin({.session = session,
         .inodes = {inode},
         .alone = true,
         .range = range,
         .shares = shares,
         .go = [shares, go = std::move(go)](Change change) { go(std::move(change), *shares); }});
}

// A holder without ranges may use every byte. After a change of leader, a fenced writer is one.
std::optional<v1::WriteRange> LeaseTable::AddRange(SessionId session, Object& object,
                                                   const v1::WriteRange& range) {
  const bool all_share = object.holders.size() == object.ranges->sessions();
  if (!all_share || Find(object, session)->keeps == v1::LEASE_NONE) return std::nullopt;
  std::optional<v1::WriteRange> granted = object.ranges->Add(session, range);
  if (granted) ++ranges_granted_;
  return granted;
}

std::optional<v1::WriteRange> LeaseTable::MakeSharer(SessionId session, InodeId inode,
                                                     const v1::WriteRange& range) {
  absl::MutexLock lock(&mu_);
  const auto found = objects_.find(inode);
  if (found == objects_.end() || !sessions_.contains(session)) return std::nullopt;
  Object& object = found->second;
  const auto shares = [&](const Holder& holder) { return HoldsRanges(object, holder.session); };
  if (!std::ranges::all_of(object.holders, shares)) return std::nullopt;
  PutSharer(session, inode);
  return AddRange(session, object, range);
}

std::optional<v1::WriteRange> LeaseTable::TryAddRange(SessionId session, InodeId inode,
                                                      const v1::WriteRange& range) {
  absl::MutexLock lock(&mu_);
  const auto found = objects_.find(inode);
  if (found == objects_.end() || !HoldsRanges(found->second, session)) return std::nullopt;
  const RangeTable& ranges = *found->second.ranges;
  if (ranges.HasTooMany(session) || ranges.WritesAlone(session)) return std::nullopt;
  return AddRange(session, found->second, range);
}

bool LeaseTable::Shares(SessionId session, InodeId inode) const {
  absl::MutexLock lock(&mu_);
  const auto found = objects_.find(inode);
  return found != objects_.end() && HoldsRanges(found->second, session);
}

size_t LeaseTable::CountSharers(InodeId inode, SessionId except) const {
  absl::MutexLock lock(&mu_);
  const auto found = objects_.find(inode);
  if (found == objects_.end() || found->second.ranges == nullptr) return 0;
  return found->second.ranges->sessions() - (HoldsRanges(found->second, except) ? 1 : 0);
}

uint64_t LeaseTable::ranges_granted() const {
  absl::MutexLock lock(&mu_);
  return ranges_granted_;
}

}  // namespace cairn
