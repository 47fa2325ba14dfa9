#include "metaserver/machine/locks/lock_queue.h"

#include <algorithm>
#include <utility>

namespace cairn {

namespace {

// Nobody has been given a lock of this kind for so long, nor has `wanted` come since.
bool NothingMoves(const LockEntries& held, const v1::LockEntry& wanted, const v1::Time& now) {
  int64_t last_change = wanted.since().seconds();
  for (const v1::LockEntry& lock : held) {
    if (lock.flock() == wanted.flock()) {
      last_change = std::max(last_change, lock.since().seconds());
    }
  }
  return now.seconds() - last_change >= kLongestCourtesy.count();
}

bool Holds(const LockEntries& held, const v1::LockEntry& owner) {
  return std::any_of(held.begin(), held.end(),
                     [&owner](const v1::LockEntry& lock) { return SameOwner(lock, owner); });
}

}  // namespace

bool CanHave(const v1::LockRecord& locks, const v1::LockEntry& wanted, int ahead,
             const v1::Time& now) {
  if (FindConflict(locks.held(), wanted) != nullptr) return false;
  const auto& waiting = locks.waiting();
  const bool in_turn =
      std::none_of(waiting.begin(), waiting.begin() + ahead,
                   [&wanted](const v1::LockEntry& other) { return Conflict(other, wanted); });
  return in_turn || Holds(locks.held(), wanted) || NothingMoves(locks.held(), wanted, now);
}

void Grant(v1::LockRecord& locks, v1::LockEntry entry, const LockMoment& now) {
  *entry.mutable_since() = now.time;
  entry.set_fencing_term(now.term);
  entry.set_fencing_index(now.index);
  AddRange(*locks.mutable_held(), std::move(entry));
}

std::vector<v1::LockEntry> GrantWaiting(v1::LockRecord& locks, const LockMoment& now) {
  std::vector<v1::LockEntry> granted;
  size_t before = 0;
  // Again, for a lock that is given may be less than its owner had.
  do {
    before = granted.size();
    for (int i = 0; i < locks.waiting_size();) {
      if (!CanHave(locks, locks.waiting(i), i, now.time)) {
        ++i;
        continue;
      }
      granted.push_back(locks.waiting(i));
      locks.mutable_waiting()->DeleteSubrange(i, 1);
      Grant(locks, granted.back(), now);
    }
  } while (granted.size() > before);
  return granted;
}

}  // namespace cairn
