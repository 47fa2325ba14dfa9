// Who gets a lock that several want: whoever came first, and with it everybody behind who does not
// stand in the way of those before. Pure.
//
// A local file system lets readers pass a writer that waits. Here they wait behind it, or it might
// never get its turn; but nobody may wait for ever because of that. So whoever holds a lock in the
// file already is not held up by the queue (it would wait for somebody who waits for it), and
// neither is anybody for whose sake nothing has moved for kLongestCourtesy: over several files, and
// between processes that share an open file, who waits for whom cannot be known.
#pragma once

#include <chrono>
#include <vector>

#include "namespace/operations/lock_ranges.h"

namespace cairn {

inline constexpr std::chrono::seconds kLongestCourtesy{3};

// The log entry in which a lock is given: its time, and the fencing token that comes of it.
struct LockMoment {
  v1::Time time;
  uint64_t term = 0;
  uint64_t index = 0;
};

// May `wanted` have the lock, of those who wait only the first `ahead` having come before it?
bool CanHave(const v1::LockRecord& locks, const v1::LockEntry& wanted, int ahead,
             const v1::Time& now);

// `entry` holds the lock from now on.
void Grant(v1::LockRecord& locks, v1::LockEntry entry, const LockMoment& now);

// Gives everybody who waits what can be had by now; answers who got something.
std::vector<v1::LockEntry> GrantWaiting(v1::LockRecord& locks, const LockMoment& now);

}  // namespace cairn
