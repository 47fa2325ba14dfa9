// Deadlocks between owners of fcntl(2) locks, over all files. Pure.
#pragma once

#include "common/status.h"
#include "namespace/operations/lock_ranges.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// So many locks are looked at; a longer chain of waits is not found, as in the kernel, whose limit
// is ten owners.
inline constexpr int kMostLocksSearched = 10000;

// `wanted` is to wait for who holds `locks` of its file. Do these wait, each for the next, for the
// owner of `wanted`? Only what is held counts: nobody waits for ever for his turn (lock_queue.h).
Result<bool> WouldDeadlock(const v1::LockEntry& wanted, const v1::LockRecord& locks,
                           const MetadataTransaction& txn);

}  // namespace cairn
