#include "metaserver/machine/trash/moved_trash.h"

#include <sys/stat.h>

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "metaserver/machine/rows/snapshot_rows.h"
#include "namespace/rows/ancestor_walk.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/scan_rows.h"

namespace cairn {
namespace {

std::map<uint64_t, v1::InodeRecord> LoadWithAncestors(const ReadView& view, uint64_t directory) {
  std::map<uint64_t, v1::InodeRecord> found;
  for (AncestorWalk at(view, InodeId{directory}); at && !found.contains(at.id().value); at.Up()) {
    if (auto record = at.LoadDirectory()) found[at.id().value] = *std::move(record);
  }
  return found;
}

bool MayAllSearch(const v1::Attributes& directory) {
  constexpr uint32_t kSearchBits = S_IXGRP | S_IXOTH;
  return (directory.mode() & kSearchBits) == kSearchBits && directory.access_acl().empty();
}

}  // namespace

void HideTrashOfMoved(const ReadView& view, InodeId old_parent, uint64_t last_entry,
                      v1::InodeRecord& moved) {
  const auto before = LoadWithAncestors(view, old_parent.value);
  const auto after = LoadWithAncestors(view, moved.parent());
  uint64_t from_exports = moved.trash_hidden_from_exports();
  uint64_t from_others = moved.trash_hidden_from_others();
  for (const auto& [id, left] : before) {
    if (after.contains(id)) continue;
    from_exports = std::max(from_exports, left.trash_hidden_from_exports());
    from_others = std::max(from_others, left.trash_hidden_from_others());
    if (!MayAllSearch(left.attributes())) from_others = last_entry;
  }
  bool was_exported = false;  // Otherwise an export that is set later must not see them either.
  const InodeId top(moved.attributes().inode());
  const auto look = [&](std::string_view, const v1::Export& rule) {
    if (after.contains(rule.inode()) && !before.contains(rule.inode())) from_exports = last_entry;
    was_exported = was_exported || before.contains(rule.inode()) ||
                   LiesInTree(view, InodeId(rule.inode()), top).value_or(false);
  };
  if (!VisitRows<v1::Export>(view, schema::kExportPrefix, look).ok() || !was_exported)
    from_exports = last_entry;
  moved.set_trash_hidden_from_exports(from_exports);
  moved.set_trash_hidden_from_others(from_others);
}

TrashVisibility::LastHidden TrashVisibility::FindLastHidden(InodeId directory) const {
  std::vector<std::pair<InodeId, LastHidden>> path;
  AncestorWalk at(view_, directory);
  for (; at && known_.try_emplace(at.id()).second; at.Up()) {
    Result<v1::InodeRecord> record = at.LoadDirectory();
    if (!record) record = FindTrashedInode(view_, at.id()).value_or(v1::TrashedInode()).inode();
    path.emplace_back(at.id(), LastHidden{record->trash_hidden_from_exports(),
                                          record->trash_hidden_from_others()});
    at.UseRow(*record);
  }
  LastHidden hidden = known_[at.id()];
  for (auto step = path.rbegin(); step != path.rend(); ++step) {
    hidden.from_exports = std::max(hidden.from_exports, step->second.from_exports);
    hidden.from_others = std::max(hidden.from_others, step->second.from_others);
    known_[step->first] = hidden;
  }
  return hidden;
}

bool TrashVisibility::Shows(InodeId directory, const v1::TrashEntry& entry) const {
  if (is_of_export_ && entry.id() <= FindLastHidden(directory).from_exports) return false;
  return MayRestore(entry, caller_) || entry.id() > FindLastHidden(directory).from_others ||
         MayRestoreFrom(view_, directory, entry, caller_);
}

}  // namespace cairn
