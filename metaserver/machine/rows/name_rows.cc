#include "metaserver/machine/rows/name_rows.h"

#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "namespace/operations/parents.h"

namespace cairn {
namespace {

bool HoldsOnlyName(const InodeSummary* inode) {
  return inode != nullptr && inode->holds_name && (S_ISDIR(inode->mode) || inode->links == 1);
}

void RestoreParent(InodeChange& change, MetadataTransaction& txn) {
  const std::vector<InodeName> names = FindNameRows(txn, change.inode, 1);
  Result<v1::InodeRecord> record = LoadInode(txn, change.inode);
  if (names.empty() || !record) return;
  record->set_parent(names[0].directory.value);
  txn.StoreName(*record);
  change.after->parent = names[0].directory;
}

}  // namespace

const InodeSummary* SummaryBefore(const ChangeSet& changes, InodeId inode) {
  const auto change = std::ranges::find(changes.inodes, inode, &InodeChange::inode);
  return change == changes.inodes.end() || !change->before ? nullptr : &*change->before;
}

const InodeSummary* SummaryAfter(const ChangeSet& changes, InodeId inode) {
  const InodeSummary* last = nullptr;
  for (const InodeChange& change : changes.inodes) {
    if (change.inode == inode) last = change.after ? &*change.after : nullptr;
  }
  return last;
}

std::vector<InodeName> FindNameRows(const ReadView& view, InodeId inode, size_t most) {
  std::vector<InodeName> names;
  if (most == 0) return names;
  const std::string prefix = schema::NamePrefix(inode);
  const auto add = [&](std::string_view key, std::string_view) {
    key.remove_prefix(prefix.size());
    names.push_back({InodeId(schema::KeyNumber(key)), std::string(key.substr(sizeof(uint64_t)))});
    return names.size() < most;
  };
  (void)view.Scan(prefix, prefix, add).ok();  // A transaction remembers the error.
  return names;
}

// The row of a file with very many names lists only some of their directories.
Result<std::vector<InodeId>> FindAllParents(const ReadView& view, const v1::InodeRecord& file) {
  std::vector<InodeId> parents{InodeId(file.parent())};
  for (const uint64_t parent : file.other_parents()) parents.emplace_back(parent);
  if (ListsAllParents(file)) return parents;
  const InodeId inode(file.attributes().inode());
  const std::string prefix = schema::NamePrefix(inode);
  for (InodeId from(1); from != InodeId();) {
    const std::string first = schema::NameKey(inode, std::exchange(from, InodeId()), "");
    RETURN_IF_ERROR(view.Scan(prefix, first, [&](std::string_view key, std::string_view) {
      from.value = parents.emplace_back(schema::KeyNumber(key.substr(prefix.size()))).value + 1;
      return false;
    }));
  }
  return parents;
}

void FollowNames(ChangeSet& changes, MetadataTransaction& txn) {
  for (const NameChange& name : changes.removed_names) {
    if (HoldsOnlyName(SummaryBefore(changes, name.inode))) continue;
    txn.Erase(schema::NameKey(name.inode, name.directory, name.name));
  }
  for (const NameChange& name : changes.added_names) {
    if (HoldsOnlyName(SummaryAfter(changes, name.inode))) continue;
    txn.PutBytes(schema::NameKey(name.inode, name.directory, name.name), "");
  }
  if (changes.removed_names.empty()) return;
  for (InodeChange& change : changes.inodes) {
    if (change.after && change.after->links > 0 && change.after->parent == InodeId()) {
      RestoreParent(change, txn);
    }
  }
}

void AdoptName(InodeId directory, const v1::DentryRecord& entry, MetadataTransaction& txn) {
  const InodeId inode(entry.inode());
  Result<v1::InodeRecord> record = LoadInode(txn, inode);
  if (!record || (record->parent() == directory.value && record->name() == entry.name())) return;
  std::string key = schema::NameKey(inode, directory, entry.name());
  if (HoldOnlyName(txn.state(), directory, entry.name(), *record)) {
    txn.Erase(std::move(key));  // It may have been the second name for a while.
    return txn.StoreName(*record);
  }
  txn.PutBytes(std::move(key), "");
  if (record->parent() != 0) return;
  record->set_parent(directory.value);
  txn.StoreName(*record);
}

}  // namespace cairn
