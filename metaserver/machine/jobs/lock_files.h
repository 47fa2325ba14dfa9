// Recognizes the lock files that a restore in place leaves where they are. With a new inode at the
// path, a second program would get the lock while the first still has it. Pure.
#pragma once

#include "namespace/rows/rows.h"
#include "namespace/rows/schema.h"

namespace cairn {

inline bool IsEmptyFile(const ReadView& view, InodeId inode) {
  const Result<v1::InodeRecord> file = LoadRegularFile(view, inode);
  return file && file->attributes().size() == 0 && !file->is_database();
}

inline bool IsHeldLockFile(const ReadView& view, InodeId inode) {
  const auto locks = LoadRow<v1::LockRecord>(view, schema::LockKey(inode)).value_or(std::nullopt);
  return locks && !locks->held().empty() && IsEmptyFile(view, inode);
}

}  // namespace cairn
