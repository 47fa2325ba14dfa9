#include "namespace/operations/lock_ranges.h"

#include <algorithm>
#include <utility>

namespace cairn {

namespace {

bool Overlap(const v1::LockEntry& a, const v1::LockEntry& b) {
  return a.first() <= b.last() && b.first() <= a.last();
}

bool Touch(const v1::LockEntry& a, const v1::LockEntry& b) {
  return Overlap(a, b) || a.last() + 1 == b.first() || b.last() + 1 == a.first();
}

void KeepPart(const v1::LockEntry& lock, uint64_t first, uint64_t last, LockEntries& kept) {
  if (first > last) return;
  v1::LockEntry& part = *kept.Add();
  part = lock;
  part.set_first(first);
  part.set_last(last);
}

// What the owner of `range` had there goes; `instead`, unless it is null, comes in its place.
void Replace(LockEntries& held, const v1::LockEntry& range, const v1::LockEntry* instead) {
  LockEntries kept;
  const auto place = [&kept, &instead] {
    if (instead != nullptr) *kept.Add() = *std::exchange(instead, nullptr);
  };
  bool met_owner = false;
  for (v1::LockEntry& lock : held) {
    if (!SameOwner(lock, range)) {
      if (met_owner) place();
      kept.Add()->Swap(&lock);
      continue;
    }
    met_owner = true;
    if (lock.first() < range.first()) {
      KeepPart(lock, lock.first(), std::min(lock.last(), range.first() - 1), kept);
    }
    if (lock.last() >= range.first()) place();
    if (lock.last() > range.last()) {
      KeepPart(lock, std::max(lock.first(), range.last() + 1), lock.last(), kept);
    }
  }
  place();
  held.Swap(&kept);
}

}  // namespace

v1::LockEntry LockEntryOf(const v1::LockRequest& request, const v1::Time& now) {
  v1::LockEntry entry;
  entry.set_session(request.id().session());
  entry.set_sequence(request.id().sequence());
  entry.set_owner(request.owner());
  entry.set_pid(request.pid());
  entry.set_flock(request.flock());
  entry.set_exclusive(request.type() == v1::LOCK_EXCLUSIVE);
  entry.set_first(request.flock() ? 0 : request.first());
  entry.set_last(request.flock() ? kLastByte : request.last());
  *entry.mutable_since() = now;
  return entry;
}

bool SameOwner(const v1::LockEntry& a, const v1::LockEntry& b) {
  return a.flock() == b.flock() && a.session() == b.session() && a.owner() == b.owner();
}

bool Conflict(const v1::LockEntry& a, const v1::LockEntry& b) {
  return a.flock() == b.flock() && (a.exclusive() || b.exclusive()) && !SameOwner(a, b) &&
         Overlap(a, b);
}

const v1::LockEntry* FindConflict(const LockEntries& held, const v1::LockEntry& wanted) {
  const auto found = std::find_if(held.begin(), held.end(), [&wanted](const v1::LockEntry& lock) {
    return Conflict(lock, wanted);
  });
  return found == held.end() ? nullptr : &*found;
}

void RemoveRange(LockEntries& held, const v1::LockEntry& range) {
  Replace(held, range, nullptr);
}

void AddRange(LockEntries& held, v1::LockEntry granted) {
  const v1::LockEntry asked = granted;
  for (const v1::LockEntry& lock : held) {
    const bool joins =
        SameOwner(lock, asked) && lock.exclusive() == asked.exclusive() && Touch(lock, asked);
    if (!joins) continue;
    granted.set_first(std::min(granted.first(), lock.first()));
    granted.set_last(std::max(granted.last(), lock.last()));
  }
  Replace(held, granted, &granted);
}

}  // namespace cairn
