#include "metaserver/machine/trash/trash_entries.h"

#include <sys/stat.h>

#include <algorithm>
#include <string>
#include <utility>

#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/rows/timers.h"
#include "metaserver/machine/trash/deletion_gaps.h"
#include "metaserver/machine/trash/displacement.h"
#include "metaserver/machine/trash/lost_journals.h"
#include "namespace/rows/scan_rows.h"

namespace cairn {
namespace {

// Number of concurrent deletions in a directory whose names are counted.
constexpr int kMostBurstsOfDirectory = 4;
// How long the row of a deletion waits for a first entry. Nothing sets the clock of an empty trash.
constexpr uint64_t kDeletionHoldMs = kLongestTrashClockStepMs;

LayerUser TrashAsUser(const v1::InodeRecord& file) {
  return {LayerUser::Kind::kTrash, InodeId(file.attributes().inode())};
}

// Something else keeps the lower layers too, or all of them if a snapshot has just taken the top.
// The leader corrects this estimate (metaserver/leader/retained/trash_census.h).
uint64_t DiskBytesOnlyInTrash(const v1::InodeRecord& stored, const v1::InodeRecord* next,
                              const ReadView& view) {
  if (stored.file().runs().empty() || next == nullptr || next->file().layers().base() != 0)
    return 0;
  const auto pool = LoadRow<v1::Pool>(view, schema::PoolKey(PoolId(stored.file().layout().pool())));
  return pool && *pool ? SummaryOf(stored).allocated_bytes * (*pool)->copies() : 0;
}

void ReleaseTrashedInode(const v1::TrashedInode& kept, MetadataTransaction& txn) {
  v1::TrashSums& sums = *TrashBooksOf(txn).mutable_sums();
  sums.set_bytes(sums.bytes() - SummaryOf(kept.inode()).allocated_bytes);
  sums.set_disk_bytes(sums.disk_bytes() - kept.disk_bytes());
  // A damaged row of a layer must not keep entries from going. fsck finds it.
  (void)ReleaseBytes(kept.inode(), TrashAsUser(kept.inode()), txn).ok();
}

void DropEntryOfInode(InodeId inode, MetadataTransaction& txn) {
  std::optional<v1::TrashedInode> kept = FindTrashedInode(txn, inode);
  if (!kept) return;
  kept->set_entries(kept->entries() - 1);
  if (kept->entries() > 0) return txn.Put(schema::TrashedInodeKey(inode), *kept);
  txn.Erase(schema::TrashedInodeKey(inode));
  if (kept->has_inode()) return ReleaseTrashedInode(*kept, txn);
  v1::TrashBooks& trash = TrashBooksOf(txn);
  trash.set_awaited(trash.awaited() - 1);
}

// It leaves the rows of the name and of its directory to the caller.
void ReleaseTrashEntry(const v1::TrashEntry& entry, MetadataTransaction& txn) {
  v1::TrashSums& sums = *TrashBooksOf(txn).mutable_sums();
  sums.set_entries(sums.entries() - 1);
  const auto kind =
      entry.is_restored() ? DeletionReference::kPlaceholder : DeletionReference::kEntry;
  if (IsRemoval(entry)) ReleaseDeletion(TrashedDeletionKey(entry), kind, txn);
  std::string key = TrashQueueKey(entry);
  const auto queued = LoadRow<v1::QueuedTrash>(txn, key).value_or(std::nullopt);
  EraseQueuedTrash(entry.is_large(), std::move(key), txn);
  if (entry.is_purged()) return;
  if (queued && queued->has_kept()) return ReleaseTrashedInode(queued->kept(), txn);
  DropEntryOfInode(InodeId(entry.inode()), txn);
  if (S_ISDIR(entry.mode())) AbandonTrashOf(InodeId(entry.inode()), txn);
}

void AddQueueRow(bool is_large, uint64_t due_ms, uint64_t id, const v1::QueuedTrash& queued,
                 MetadataTransaction& txn) {
  v1::TrashBooks::Queue& queue = TrashQueueOf(is_large, txn);
  queue.set_first_due_ms(queue.rows() == 0 ? due_ms : std::min(due_ms, queue.first_due_ms()));
  queue.set_rows(queue.rows() + 1);
  txn.PutNew(schema::TrashQueueKey(is_large, due_ms, id), queued);
}

// Returns the id that it has given to the row.
uint64_t QueueTrash(bool is_large, uint64_t due_ms, const v1::QueuedTrash& queued,
                    MetadataTransaction& txn) {
  v1::TrashBooks& trash = TrashBooksOf(txn);
  trash.set_last_entry(trash.last_entry() + 1);
  AddQueueRow(is_large, due_ms, trash.last_entry(), queued, txn);
  return trash.last_entry();
}

// A restore takes only the newest entry of a name, so the loss of an older one leaves no gap.
void RecordDiscard(InodeId directory, const v1::TrashedName& name, const v1::TrashEntry& entry,
                   MetadataTransaction& txn) {
  const auto supersedes = [&](const v1::TrashEntry& other) {
    return other.id() > entry.id() && IsRemoval(other) &&
           other.deletion().id() == entry.deletion().id();
  };
  if (!IsRemoval(entry) || entry.is_restored() || std::ranges::any_of(name.entries(), supersedes))
    return;
  AddDeletionGap(directory, entry, DeletionGap::DISCARDED, txn);
}

// Returns whether the row has changed.
bool MarkOutdated(v1::TrashedName& name) {
  if (name.entries().empty() || name.entries().rbegin()->is_outdated()) return false;
  name.mutable_entries()->rbegin()->set_is_outdated(true);
  return true;
}

bool IsOfBurst(const v1::TrashEntry& entry, const v1::TrashedDirectory::Burst& burst) {
  return burst.remover() == entry.remover() && burst.deletion() == entry.deletion().id();
}

// Moves the entry's burst to the end, or adds one there in place of the oldest.
v1::TrashedDirectory::Burst& MakeLatestBurst(const v1::TrashEntry& entry,
                                             v1::TrashedDirectory& directory) {
  auto& bursts = *directory.mutable_bursts();
  auto burst =
      std::ranges::find_if(bursts, [&](const auto& each) { return IsOfBurst(entry, each); });
  if (burst == bursts.end()) {
    if (bursts.size() < kMostBurstsOfDirectory) return *bursts.Add();
    burst = bursts.begin();
  }
  const auto pointer = bursts.pointer_begin() + (burst - bursts.begin());
  std::rotate(pointer, pointer + 1, bursts.pointer_end());
  return *bursts.rbegin();
}

// A directory's entry stands for all the time that it took to empty it. Of one name only the newest
// entry is restored, so `former` counts no longer.
void AddToBurst(const v1::TrashEntry& entry, const v1::TrashEntry* former, const WallTime& modified,
                v1::TrashedDirectory& directory) {
  const bool is_under_way = FindBurst(directory, entry) != nullptr;
  v1::TrashedDirectory::Burst& burst = MakeLatestBurst(entry, directory);
  if (!is_under_way) {
    burst.Clear();
    burst.set_remover(entry.remover());
    burst.set_deletion(entry.deletion().id());
    burst.set_began_ms(entry.began_ms());
    burst.mutable_modify_time()->set_seconds(modified.seconds);
    burst.mutable_modify_time()->set_nanoseconds(modified.nanoseconds);
  }
  if (former != nullptr && IsOfBurst(*former, burst) && former->removed_ms() >= burst.began_ms()) {
    burst.set_names(burst.names() - std::min(burst.names(), 1 + former->names_inside()));
  }
  burst.set_names(burst.names() + 1 + entry.names_inside());
  burst.set_began_ms(std::min(burst.began_ms(), entry.began_ms()));
  burst.set_last_ms(entry.removed_ms());
}

void RefreshDirectory(const std::string& key, const ReadView& view, TrashedDirectoryCache& cache) {
  const std::optional<std::string> value = view.Get(key).value_or(std::nullopt);
  if (!cache.value) cache.began_empty = !value;
  if (value == cache.value) return;
  if (!value || !ParseRow(key, *value, cache.row).ok()) cache.row.Clear();
}

}  // namespace

uint64_t SetTrashClock(const v1::Time& now, MetadataTransaction& txn) {
  v1::TrashBooks& trash = TrashBooksOf(txn);
  trash.set_clock_ms(ReadTrashClock(trash, now));
  trash.set_seen_ms(MillisecondsAfter(now));
  return trash.clock_ms();
}

void KeepInodeInTrash(const v1::InodeRecord& stored, v1::InodeRecord* next, v1::TrashedInode& kept,
                      MetadataTransaction& txn) {
  if (stored.attributes().xattrs() > 0) {
    const auto add = [&](std::string_view, v1::XattrRecord row) {
      *kept.add_xattrs() = std::move(row);
      return static_cast<uint32_t>(kept.xattrs_size()) < stored.attributes().xattrs();
    };
    const std::string prefix = schema::XattrPrefix(InodeId(stored.attributes().inode()));
    if (!ScanRows<v1::XattrRecord>(txn, prefix, add).ok()) return;
  }
  const uint64_t disk_bytes = DiskBytesOnlyInTrash(stored, next, txn);
  Result<v1::InodeRecord> record = KeepBytes(stored, next, TrashAsUser(stored), txn);
  if (!record) return;
  *kept.mutable_inode() = *std::move(record);
  kept.set_disk_bytes(disk_bytes);
  v1::TrashSums& sums = *TrashBooksOf(txn).mutable_sums();
  sums.set_bytes(sums.bytes() + SummaryOf(kept.inode()).allocated_bytes);
  sums.set_disk_bytes(sums.disk_bytes() + disk_bytes);
}

void AddTrashEntry(v1::TrashEntry entry, const v1::QueuedTrash& queued,
                   const WallTime& directory_modified, TrashedDirectoryCache& cache,
                   MetadataTransaction& txn) {
  const InodeId parent(queued.directory());
  entry.set_id(QueueTrash(entry.is_large(), entry.due_ms(), queued, txn));
  v1::TrashSums& sums = *TrashBooksOf(txn).mutable_sums();
  sums.set_entries(sums.entries() + 1);
  if (IsRemoval(entry))
    ReferenceDeletion(TrashedDeletionKey(entry), DeletionReference::kEntry, txn);

  std::string directory_key = schema::TrashedDirectoryKey(parent);
  RefreshDirectory(directory_key, txn, cache);
  v1::TrashedDirectory& directory = cache.row;
  // Looking for an absent row costs a search of every level of the store.
  const bool is_new = cache.began_empty && cache.names.insert(queued.name()).second;
  v1::TrashedName name = is_new ? v1::TrashedName() : FindTrashedName(txn, parent, queued.name());
  auto& entries = *name.mutable_entries();
  AddToBurst(entry, entries.empty() ? nullptr : &*entries.rbegin(), directory_modified, directory);
  directory.set_last_due_ms(std::max(directory.last_due_ms(), entry.due_ms()));
  if (HasSpaceForEntry(name, entry)) {
    directory.set_entries(directory.entries() + 1);
  } else {
    const auto dropped = entries.begin() + ChooseDisplacedEntry(name, entry, txn);
    ReleaseTrashEntry(*dropped, txn);
    RecordDiscard(parent, name, *dropped, txn);
    RecordLostJournal(parent, queued.name(), *dropped, txn);
    entries.erase(dropped);
  }
  *entries.Add() = std::move(entry);
  std::string name_key = schema::TrashedNameKey(parent, queued.name());
  is_new ? txn.PutNew(std::move(name_key), name) : txn.Put(std::move(name_key), name);
  cache.value = directory.SerializeAsString();
  txn.PutBytes(std::move(directory_key), *cache.value);
}

void RecordUnkeptRemoval(InodeId directory, std::string_view name, const v1::TrashEntry& entry,
                         MetadataTransaction& txn) {
  if (FindTrashedDirectory(txn, directory)) {
    v1::TrashedName row = FindTrashedName(txn, directory, name);
    if (MarkOutdated(row)) txn.Put(schema::TrashedNameKey(directory, name), row);
  }
  if (!IsRemoval(entry)) return;
  const std::string key = TrashedDeletionKey(entry);
  if (!FindTrashedDeletion(txn, key)) {
    if (TrashBooksOf(txn).is_suspended()) return;
    v1::QueuedTrash hold;
    hold.set_held_deletion(key);
    QueueTrash(/*is_large=*/false, entry.due_ms() + kDeletionHoldMs, hold, txn);
    ReferenceDeletion(key, DeletionReference::kPlaceholder, txn);
  }
  AddDeletionGap(directory, entry, DeletionGap::TRASH_OFF, txn);
}

void EraseTrashEntry(InodeId directory, std::string_view name, uint64_t id, EntryFate fate,
                     MetadataTransaction& txn) {
  v1::TrashedName row = FindTrashedName(txn, directory, name);
  auto& entries = *row.mutable_entries();
  const auto entry = std::ranges::find(entries, id, &v1::TrashEntry::id);
  if (entry == entries.end()) return;
  ReleaseTrashEntry(*entry, txn);
  if (fate == EntryFate::kDiscarded) RecordDiscard(directory, row, *entry, txn);
  if (fate != EntryFate::kRestored) RecordLostJournal(directory, name, *entry, txn);
  if (fate == EntryFate::kRestoredElsewhere && IsRemoval(*entry))
    AddDeletionGap(directory, *entry, DeletionGap::RESTORED_ELSEWHERE, txn);
  const bool loses_newest =
      fate == EntryFate::kDiscarded && entry + 1 == entries.end() && !entry->is_restored();
  entries.erase(entry);
  if (loses_newest && RecordsDeletions(txn.state())) MarkOutdated(row);
  std::string key = schema::TrashedNameKey(directory, name);
  entries.empty() ? txn.Erase(std::move(key)) : txn.Put(std::move(key), row);

  std::optional<v1::TrashedDirectory> counts = FindTrashedDirectory(txn, directory);
  if (!counts || counts->entries() <= 1) return txn.Erase(schema::TrashedDirectoryKey(directory));
  counts->set_entries(counts->entries() - 1);
  txn.Put(schema::TrashedDirectoryKey(directory), *counts);
}

void EraseTrashLeaf(InodeId directory, std::string_view name, uint64_t id, EntryFate fate,
                    MetadataTransaction& txn) {
  v1::TrashedName row = FindTrashedName(txn, directory, name);
  const auto entry = std::ranges::find(*row.mutable_entries(), id, &v1::TrashEntry::id);
  if (entry == row.mutable_entries()->end()) return;
  if (!S_ISDIR(entry->mode()) || !FindTrashedDirectory(txn, InodeId(entry->inode()))) {
    return EraseTrashEntry(directory, name, id, fate, txn);
  }
  if (fate == EntryFate::kDiscarded || !RecordsDeletions(txn.state())) return;
  if (IsRemoval(*entry) && !entry->is_restored()) {
    ReferenceDeletion(TrashedDeletionKey(*entry), DeletionReference::kPlaceholder, txn);
    ReleaseDeletion(TrashedDeletionKey(*entry), DeletionReference::kEntry, txn);
  }
  entry->set_is_restored(true);
  txn.Put(schema::TrashedNameKey(directory, name), row);
}

void PurgeFileOfEntry(InodeId directory, std::string_view name, uint64_t id,
                      MetadataTransaction& txn) {
  v1::TrashedName row = FindTrashedName(txn, directory, name);
  const auto entry = std::ranges::find(*row.mutable_entries(), id, &v1::TrashEntry::id);
  if (entry == row.mutable_entries()->end() || !entry->is_large()) return;
  EraseQueuedTrash(/*is_large=*/true, TrashQueueKey(*entry), txn);
  DropEntryOfInode(InodeId(entry->inode()), txn);
  entry->set_is_large(false);
  entry->set_is_purged(true);
  v1::QueuedTrash queued;
  queued.set_directory(directory.value);
  queued.set_name(std::string(name));
  AddQueueRow(/*is_large=*/false, entry->due_ms(), id, queued, txn);
  txn.Put(schema::TrashedNameKey(directory, name), row);
}

void AbandonTrashOf(InodeId directory, MetadataTransaction& txn) {
  if (!FindTrashedDirectory(txn, directory)) return;
  v1::QueuedTrash remainder;
  remainder.set_directory(directory.value);
  remainder.set_is_remainder(true);
  QueueTrash(/*is_large=*/false, TrashBooksOf(txn).clock_ms(), remainder, txn);
}

void EraseQueuedTrash(bool is_large, std::string key, MetadataTransaction& txn) {
  if (!txn.Get(key).value_or(std::nullopt)) return;
  txn.Erase(std::move(key));
  v1::TrashBooks::Queue& queue = TrashQueueOf(is_large, txn);
  queue.set_rows(queue.rows() - 1);
}

const v1::TrashedDirectory::Burst* FindBurst(const v1::TrashedDirectory& directory,
                                             const v1::TrashEntry& entry) {
  for (const v1::TrashedDirectory::Burst& burst : directory.bursts()) {
    if (!IsOfBurst(entry, burst)) continue;
    if (burst.deletion() != 0) return &burst;
    return entry.began_ms() <= burst.last_ms() + kLongestRemovalPauseMs ? &burst : nullptr;
  }
  return nullptr;
}

}  // namespace cairn
