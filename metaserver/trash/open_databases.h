// Recognizes a removed database whose program still runs. That program would go on with the removed
// file, and put its journals beside a restored copy. Pure.
#pragma once

#include <algorithm>

#include "common/database_files.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/schema.h"

namespace cairn {

inline bool IsOpenDatabase(const ReadView& view, InodeId inode) {
  const auto locks = LoadRow<v1::LockRecord>(view, schema::LockKey(inode)).value_or(std::nullopt);
  if (!locks || std::ranges::all_of(locks->held(), &v1::LockEntry::flock)) return false;
  const v1::Attributes file = LoadInode(view, inode).value_or(v1::InodeRecord()).attributes();
  return file.links() == 0 && file.size() > 0 && HasWholePages(file.size());
}

}  // namespace cairn
