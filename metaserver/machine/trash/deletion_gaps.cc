#include "metaserver/machine/trash/deletion_gaps.h"

#include <algorithm>

#include "namespace/rows/rows.h"
#include "namespace/rows/schema.h"

namespace cairn {
namespace {

constexpr int kMaxGapsOfDeletion = 64;

}  // namespace

bool IsRemoval(const v1::TrashEntry& entry) {
  return entry.deletion().id() != 0 && entry.deletion().kind() == v1::Deletion::REMOVED;
}

std::string TrashedDeletionKey(const v1::TrashEntry& entry) {
  return schema::TrashedDeletionKey(entry.remover(), entry.deletion().id());
}

std::optional<v1::TrashedDeletion> FindTrashedDeletion(const ReadView& view,
                                                       const std::string& key) {
  return LoadRow<v1::TrashedDeletion>(view, key).value_or(std::nullopt);
}

void ReferenceDeletion(const std::string& key, DeletionReference kind, MetadataTransaction& txn) {
  v1::TrashedDeletion row = FindTrashedDeletion(txn, key).value_or(v1::TrashedDeletion());
  row.set_references(row.references() + 1);
  if (kind == DeletionReference::kEntry) row.set_unrestored_entries(row.unrestored_entries() + 1);
  txn.Put(key, row);
}

void ReleaseDeletion(const std::string& key, DeletionReference kind, MetadataTransaction& txn) {
  std::optional<v1::TrashedDeletion> row = FindTrashedDeletion(txn, key);
  if (!row) return;
  if (row->references() <= 1) return txn.Erase(key);
  row->set_references(row->references() - 1);
  if (kind == DeletionReference::kEntry && row->unrestored_entries() > 0)
    row->set_unrestored_entries(row->unrestored_entries() - 1);
  txn.Put(key, *row);
}

void AddDeletionGap(InodeId directory, const v1::TrashEntry& entry, DeletionGap::Cause cause,
                    MetadataTransaction& txn) {
  const std::string key = TrashedDeletionKey(entry);
  std::optional<v1::TrashedDeletion> row = FindTrashedDeletion(txn, key);
  if (!row) return;
  auto& gaps = *row->mutable_gaps();
  const auto find = [&](uint64_t inode) {
    return std::ranges::find_if(gaps, [&](const v1::TrashedDeletion::Gap& gap) {
      return gap.directory() == inode && gap.cause() == cause;
    });
  };
  uint64_t names = 1;
  // No path leads to a missing directory, so its parent takes over its gap.
  if (const auto inside = find(entry.inode()); inside != gaps.end()) {
    names += inside->names();
    gaps.erase(inside);
  }
  if (gaps.size() >= kMaxGapsOfDeletion && find(directory.value) == gaps.end()) {
    if (!LoadDirectory(txn, directory))
      return;  // The entry of a removed directory counts its names.
    directory = InodeId();
  }
  const auto known = find(directory.value);
  v1::TrashedDeletion::Gap& gap = known == gaps.end() ? *gaps.Add() : *known;
  gap.set_directory(directory.value);
  gap.set_cause(cause);
  gap.set_names(gap.names() + names);
  gap.set_last_removed_ms(std::max(gap.last_removed_ms(), entry.removed_ms()));
  txn.Put(key, *row);
}

}  // namespace cairn
