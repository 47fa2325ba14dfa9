#include "metaserver/machine/rows/trash_rows.h"

#include <algorithm>

#include "metaserver/machine/rows/timers.h"
#include "namespace/rows/ancestor_walk.h"
#include "permissions/access.h"

namespace cairn {

std::string TrashQueueKey(const v1::TrashEntry& entry) {
  return schema::TrashQueueKey(entry.is_large(), entry.due_ms(), entry.id());
}

v1::TrashedName FindTrashedName(const ReadView& view, InodeId directory, std::string_view name) {
  return LoadRow<v1::TrashedName>(view, schema::TrashedNameKey(directory, name))
      .value_or(std::nullopt)
      .value_or(v1::TrashedName());
}

std::optional<v1::TrashedInode> FindTrashedInode(const ReadView& view, InodeId inode) {
  return LoadRow<v1::TrashedInode>(view, schema::TrashedInodeKey(inode)).value_or(std::nullopt);
}

std::optional<v1::TrashedDirectory> FindTrashedDirectory(const ReadView& view, InodeId directory) {
  return LoadRow<v1::TrashedDirectory>(view, schema::TrashedDirectoryKey(directory))
      .value_or(std::nullopt);
}

Result<std::vector<NameInTrash>> FindTrashedNames(const ReadView& view, InodeId directory,
                                                  std::string_view from, size_t most) {
  std::vector<NameInTrash> names;
  // A scan that finds nothing would step over all the tombstones that purging has left behind.
  if (!FindTrashedDirectory(view, directory)) return names;
  const std::string prefix = schema::TrashedNameKey(directory, "");
  const auto add = [&](std::string_view key, std::string_view value) {
    NameInTrash& found = names.emplace_back();
    found.name = key.substr(prefix.size());
    if (!ParseRow(key, value, found.row).ok()) found.row.Clear();
    return names.size() < most;
  };
  RETURN_IF_ERROR(view.Scan(prefix, schema::TrashedNameKey(directory, from), add));
  return names;
}

uint64_t ReadTrashClock(const v1::TrashBooks& trash, const v1::Time& now) {
  const uint64_t passed_ms = std::max(MillisecondsAfter(now), trash.seen_ms()) - trash.seen_ms();
  return trash.clock_ms() + std::min(passed_ms, kLongestTrashClockStepMs);
}

uint32_t FindRetention(const ReadView& view, const v1::TrashBooks& trash, InodeId directory) {
  for (AncestorWalk at(view, directory); trash.rule_count() != 0 && at.id() != kRootInode;
       at.Up()) {
    const Result<v1::InodeRecord> record = at.LoadDirectory();
    if (!record) return 0;
    if (record->has_trash_seconds()) return record->trash_seconds();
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
