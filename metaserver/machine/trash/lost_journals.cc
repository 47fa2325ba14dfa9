#include "metaserver/machine/trash/lost_journals.h"

#include <sys/stat.h>

#include "common/database_files.h"
#include "metaserver/machine/rows/trash_rows.h"
#include "metaserver/machine/trash/deletion_gaps.h"
#include "namespace/rows/rows.h"

namespace cairn {
namespace {

constexpr uint64_t kMaxPauseBetweenRemovalsMs = 2000;

// Prefers the same deletion. A shell loop removes the journal right after its database.
const v1::TrashEntry* FindDatabaseEntry(const v1::TrashedName& row, const v1::TrashEntry& journal) {
  const v1::TrashEntry* found = nullptr;
  for (const v1::TrashEntry& entry : row.entries()) {
    if (!S_ISREG(entry.mode()) || entry.size() == 0 || !HasWholePages(entry.size())) continue;
    if (entry.deletion().id() == journal.deletion().id()) return &entry;
    if (entry.deletion().program() == journal.deletion().program() && entry.id() < journal.id() &&
        journal.removed_ms() <= entry.removed_ms() + kMaxPauseBetweenRemovalsMs)
      found = &entry;
  }
  return found;
}

}  // namespace

void RecordLostJournal(InodeId directory, std::string_view name, const v1::TrashEntry& journal,
                       MetadataTransaction& txn) {
  const std::string_view database = DatabaseOfJournal(name);
  if (database.empty() || name.ends_with("-shm") || !IsRemoval(journal) || journal.size() == 0)
    return;
  const v1::TrashedName row = FindTrashedName(txn, directory, database);
  const v1::TrashEntry* entry = FindDatabaseEntry(row, journal);
  if (entry == nullptr) return;
  const InodeId inode(entry->inode());
  auto queued = LoadRow<v1::QueuedTrash>(txn, TrashQueueKey(*entry)).value_or(std::nullopt);
  if (queued && queued->has_kept()) {
    queued->mutable_kept()->mutable_inode()->set_has_lost_writes(true);
    txn.Put(TrashQueueKey(*entry), *queued);
  } else if (auto kept = FindTrashedInode(txn, inode); kept && kept->has_inode()) {
    kept->mutable_inode()->set_has_lost_writes(true);
    txn.Put(schema::TrashedInodeKey(inode), *kept);
  }
}

}  // namespace cairn
