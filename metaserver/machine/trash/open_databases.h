// Recognizes a removed database whose program still runs. That program would go on with the removed
// file, and put its journals beside a restored copy. Pure.
#pragma once

#include <algorithm>

#include "common/database_files.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/schema.h"

namespace cairn {

inline bool IsOpenDatabase(const ReadView& view, InodeId inode) {
  const v1::InodeRecord record = LoadInode(view, inode).value_or(v1::InodeRecord());
  const v1::Attributes& file = record.attributes();
  if (file.links() > 0 || file.size() == 0 || !HasWholePages(file.size())) return false;
  if (record.is_database()) {
    const auto orphan =
        LoadRow<v1::OrphanRecord>(view, schema::OrphanKey(inode)).value_or(std::nullopt);
    if (orphan && !orphan->holders().empty()) return true;
  }
  const auto locks = LoadRow<v1::LockRecord>(view, schema::LockKey(inode)).value_or(std::nullopt);
  return locks && !std::ranges::all_of(locks->held(), &v1::LockEntry::flock);
}

}  // namespace cairn
