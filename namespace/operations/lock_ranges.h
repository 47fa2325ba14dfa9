// Which bytes of one file are locked by whom, as POSIX has it. An owner (a process; for flock an
// open file) never stands in its own way: what it locks anew replaces what it had there. flock(2)
// locks are ranges over the whole file of a kind of their own, which fcntl(2) ones do not meet.
// Pure.
#pragma once

#include <cstdint>
#include <limits>

#include "cairn/v1/metadata.pb.h"
#include "cairn/v1/records.pb.h"

namespace cairn {

// Of one owner disjoint, in order, and joined where they touch and are of one type; owners stand in
// the order in which they came, as they do in the kernel, so that F_GETLK names the same one.
using LockEntries = google::protobuf::RepeatedPtrField<v1::LockEntry>;

inline constexpr uint64_t kLastByte = std::numeric_limits<uint64_t>::max();

// A delegated file has at most so many locks. Each change of a lock rewrites the row of all.
inline constexpr int kMaxDelegatedLocks = 64;

v1::LockEntry LockEntryOf(const v1::LockRequest& request, const v1::Time& now);
bool SameOwner(const v1::LockEntry& a, const v1::LockEntry& b);
// Nobody may have both at once.
bool Conflict(const v1::LockEntry& a, const v1::LockEntry& b);
// The first of `held` that stands in the way of `wanted`; null: none does.
const v1::LockEntry* FindConflict(const LockEntries& held, const v1::LockEntry& wanted);

// The owner of `range` has nothing there any more; its type does not matter.
void RemoveRange(LockEntries& held, const v1::LockEntry& range);
// `granted` takes the place of whatever its owner had there, be it more or less.
void AddRange(LockEntries& held, v1::LockEntry granted);

}  // namespace cairn
