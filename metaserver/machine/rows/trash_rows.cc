#include "metaserver/machine/rows/trash_rows.h"

#include <algorithm>

#include "metaserver/machine/rows/timers.h"
#include "permissions/access.h"

namespace cairn {

std::string TrashedNameKey(InodeId directory, std::string_view name) {
  return ("r" + schema::NumberValue(directory.value)).append(name);
}

std::string TrashQueuePrefix(bool is_large) {
  return {'V', is_large ? '\1' : '\0'};
}

std::string TrashQueueKey(bool is_large, uint64_t due_ms, uint64_t entry) {
  return TrashQueuePrefix(is_large) + schema::NumberValue(due_ms) + schema::NumberValue(entry);
}

std::string TrashQueueKey(const v1::TrashEntry& entry) {
  return TrashQueueKey(entry.is_large(), entry.due_ms(), entry.id());
}

std::string TrashedInodeKey(InodeId inode) {
  return "M" + schema::NumberValue(inode.value);
}

std::string TrashedDirectoryKey(InodeId directory) {
  return std::string(kTrashedDirectoryPrefix) + schema::NumberValue(directory.value);
}

v1::TrashedName FindTrashedName(const ReadView& view, InodeId directory, std::string_view name) {
  return LoadRow<v1::TrashedName>(view, TrashedNameKey(directory, name))
      .value_or(std::nullopt)
      .value_or(v1::TrashedName());
}

std::optional<v1::TrashedInode> FindTrashedInode(const ReadView& view, InodeId inode) {
  return LoadRow<v1::TrashedInode>(view, TrashedInodeKey(inode)).value_or(std::nullopt);
}

std::optional<v1::TrashedDirectory> FindTrashedDirectory(const ReadView& view, InodeId directory) {
  return LoadRow<v1::TrashedDirectory>(view, TrashedDirectoryKey(directory)).value_or(std::nullopt);
}

Result<std::vector<NameInTrash>> FindTrashedNames(const ReadView& view, InodeId directory,
                                                  std::string_view from, size_t most) {
  std::vector<NameInTrash> names;
  // A scan that finds nothing would step over all the tombstones that purging has left behind.
  if (!FindTrashedDirectory(view, directory)) return names;
  const std::string prefix = TrashedNameKey(directory, "");
  const auto add = [&](std::string_view key, std::string_view value) {
    NameInTrash& found = names.emplace_back();
    found.name = key.substr(prefix.size());
    if (!ParseRow(key, value, found.row).ok()) found.row.Clear();
    return names.size() < most;
  };
  RETURN_IF_ERROR(view.Scan(prefix, TrashedNameKey(directory, from), add));
  return names;
}

uint64_t ReadTrashClock(const v1::TrashBooks& trash, const v1::Time& now) {
  const uint64_t passed_ms = std::max(MillisecondsAfter(now), trash.seen_ms()) - trash.seen_ms();
  return trash.clock_ms() + std::min(passed_ms, kLongestTrashClockStepMs);
}

uint32_t FindRetention(const ReadView& view, const v1::TrashBooks& trash, InodeId directory) {
  while (trash.rule_count() != 0 && directory != kRootInode) {
    const Result<v1::InodeRecord> record = LoadDirectory(view, directory);
    if (!record) return 0;
    if (record->has_trash_seconds()) return record->trash_seconds();
    directory = InodeId(record->parent());
  }
  return trash.root_seconds();
}

bool MayRestore(const v1::TrashEntry& entry, const v1::Caller& caller) {
  return IsRoot(caller) || caller.uid() == entry.uid() || caller.uid() == entry.remover();
}

bool MayRestoreFrom(const ReadView& view, InodeId directory, const v1::TrashEntry& entry,
                    const v1::Caller& caller) {
  if (MayRestore(entry, caller)) return true;
  if (entry.deletion().id() == 0) return false;
  while (const std::optional<v1::TrashedInode> removed = FindTrashedInode(view, directory)) {
    const InodeId parent(removed->inode().parent());
    const v1::TrashedName row = FindTrashedName(view, parent, removed->inode().name());
    const auto own = std::ranges::find(row.entries(), directory.value, &v1::TrashEntry::inode);
    if (own == row.entries().end() || own->remover() != entry.remover() ||
        own->deletion().id() != entry.deletion().id())
      return false;
    if (MayRestore(*own, caller)) return true;
    directory = parent;
  }
  return false;
}

}  // namespace cairn
