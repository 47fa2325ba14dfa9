#include "metaserver/machine/usage/incomplete_links.h"

#include <algorithm>
#include <map>

#include "metaserver/machine/rows/name_rows.h"
#include "metaserver/machine/rows/snapshot_rows.h"

namespace cairn {

void FollowIncompleteLinks(const ChangeSet& changes, MetadataTransaction& txn) {
  const auto is_indexed = [](const std::optional<InodeSummary>& inode) {
    return inode && inode->is_incomplete && inode->links > 1;
  };
  for (const InodeChange& change : changes.inodes) {
    if (is_indexed(change.before) == is_indexed(change.after)) continue;
    const std::string key = schema::LinkedIncompleteKey(change.inode);
    is_indexed(change.after) ? txn.PutBytes(key, "") : txn.Erase(key);
  }
}

Result<std::vector<InodeId>> FindLinkedIncomplete(const ReadView& view, InodeId top) {
  constexpr size_t kMaxFound = 16;
  std::map<InodeId, bool> known;
  const auto is_inside = [&](InodeId directory) {
    const auto [entry, is_new] = known.try_emplace(directory);
    if (is_new) entry->second = LiesInTree(view, directory, top).value_or(false);
    return entry->second;
  };
  std::vector<InodeId> found;
  const auto examine = [&](InodeId inode) -> Status {
    ASSIGN_OR_RETURN(const auto file, FindInodeRow(view, inode));
    if (!file || is_inside(InodeId(file->parent()))) return OkStatus();
    ASSIGN_OR_RETURN(const std::vector<InodeId> parents, FindAllParents(view, *file));
    if (std::ranges::any_of(parents, is_inside)) found.push_back(inode);
    return OkStatus();
  };
  Status examined;
  const std::string_view prefix = schema::kLinkedIncompletePrefix;
  RETURN_IF_ERROR(view.Scan(prefix, prefix, [&](std::string_view key, std::string_view) {
    examined = examine(InodeId(schema::KeyNumber(key.substr(prefix.size()))));
    return examined.ok() && found.size() < kMaxFound;
  }));
  RETURN_IF_ERROR(examined);
  return found;
}

bool HasIncomplete(const ReadView& view, const v1::InodeRecord& inode) {
  if (!IsDirectory(inode)) return inode.attributes().is_incomplete();
  const std::string key =
      schema::TreeSumsKey(InodeId(inode.parent()), InodeId(inode.attributes().inode()));
  const std::optional<v1::Sums> sums = LoadRow<v1::Sums>(view, key).value_or(std::nullopt);
  return sums && sums->incomplete_files() > 0;
}

}  // namespace cairn
