// Adds and erases the entries of the trash, and keeps its other rows and its sums in step. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_set.h"
#include "metaserver/machine/rows/trash_rows.h"
#include "namespace/rows/transaction.h"

namespace cairn {

inline v1::TrashBooks& TrashBooksOf(MetadataTransaction& txn) {
  return *txn.mutable_state().mutable_books()->mutable_trash();
}
inline v1::TrashBooks::Queue& TrashQueueOf(bool is_large, MetadataTransaction& txn) {
  return is_large ? *TrashBooksOf(txn).mutable_large() : *TrashBooksOf(txn).mutable_small();
}

// Returns what the trash's clock shows afterwards.
uint64_t SetTrashClock(const v1::Time& now, MetadataTransaction& txn);

// Fills `kept` with an inode that is about to go, and keeps its bytes. The other arguments are
// those of RowObserver. `kept` stays without an inode if a row that this needs is damaged.
void KeepInodeInTrash(const v1::InodeRecord& stored, v1::InodeRecord* next, v1::TrashedInode& kept,
                      MetadataTransaction& txn);

// What a command remembers of a directory from one of its removals to the next.
struct TrashedDirectoryCache {
  std::optional<std::string> value;  // It is the directory's row as it was last written.
  v1::TrashedDirectory row;          // It is the same, parsed.
  // The directory had no entries before the command, so only `names` can have any.
  bool began_empty = false;
  absl::flat_hash_set<std::string> names;
};

// Gives the entry its id, and drops another if the name has too many. `queued` says where
// it lies. The caller counts it in the inode's row, unless `queued` has the inode.
void AddTrashEntry(v1::TrashEntry entry, const v1::QueuedTrash& queued,
                   const WallTime& directory_modified, TrashedDirectoryCache& cache,
                   MetadataTransaction& txn);
// Records a removal that gets no entry, because the same deletion may have entries elsewhere.
void RecordUnkeptRemoval(InodeId directory, std::string_view name, const v1::TrashEntry& entry,
                         MetadataTransaction& txn);

enum class EntryFate { kRestored, kRestoredElsewhere, kDiscarded };

// Does nothing if there is no such entry. Those inside a directory follow in later purges.
void EraseTrashEntry(InodeId directory, std::string_view name, uint64_t id, EntryFate fate,
                     MetadataTransaction& txn);
// The same, but the entry of a directory stays while there are any inside it, marked if restored.
void EraseTrashLeaf(InodeId directory, std::string_view name, uint64_t id, EntryFate fate,
                    MetadataTransaction& txn);
// Releases the file of a large entry, and keeps the entry as a record of that until it is due.
void PurgeFileOfEntry(InodeId directory, std::string_view name, uint64_t id,
                      MetadataTransaction& txn);
// Makes the entries of a directory due that nobody can reach any more.
void AbandonTrashOf(InodeId directory, MetadataTransaction& txn);
// Does nothing if there is no such row.
void EraseQueuedTrash(bool is_large, std::string key, MetadataTransaction& txn);

// Returns what the entry's deletion has removed from the directory before it, or null.
const v1::TrashedDirectory::Burst* FindBurst(const v1::TrashedDirectory& directory,
                                             const v1::TrashEntry& entry);

}  // namespace cairn
