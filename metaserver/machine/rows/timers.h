// The rows that tell the leader what becomes due when. Each kind has its own order, so that a
// million of one kind hold up none of another. Pure.
#pragma once

#include <algorithm>
#include <cstdint>

#include "namespace/rows/transaction.h"

namespace cairn {

inline uint64_t MillisecondsAfter(const v1::Time& time, uint32_t seconds = 0) {
  const auto since_1970 = static_cast<uint64_t>(std::max<int64_t>(time.seconds(), 0));
  return (since_1970 + seconds) * 1000 + time.nanoseconds() / 1'000'000;
}

inline void SetTimer(v1::TimerKind kind, uint64_t due_ms, InodeId inode, InodeId directory,
                     const v1::Time& now, MetadataTransaction& txn) {
  v1::TimerRecord timer;
  timer.set_directory(directory.value);
  timer.set_set_ms(MillisecondsAfter(now));
  txn.Put(schema::TimerKey(static_cast<uint32_t>(kind), due_ms, inode), timer);
  txn.NoteTimer(kind, due_ms);
}

inline void EraseTimer(v1::TimerKind kind, uint64_t due_ms, InodeId inode,
                       MetadataTransaction& txn) {
  txn.Erase(schema::TimerKey(static_cast<uint32_t>(kind), due_ms, inode));
}

}  // namespace cairn
