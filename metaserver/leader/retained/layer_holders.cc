#include "metaserver/leader/retained/layer_holders.h"

#include <algorithm>
#include <deque>

#include "common/printable.h"
#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/rows/name_rows.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "metaserver/machine/rows/trash_rows.h"
#include "namespace/rows/ancestor_walk.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/snapshot_ids.h"

namespace cairn {
namespace {

std::string SavedInodeKey(const LayerUser& user) {
  return SavedRowKey(schema::InodeKey(user.id), user.serial);
}

// Returns the file's number in a snapshot that shows it, or 0.
InodeId NumberInShownSnapshot(const ReadView& view, const LayerUser& user) {
  const auto row = LoadRow<v1::SavedRow>(view, SavedInodeKey(user)).value_or(std::nullopt);
  if (!row) return {};
  InodeId found;
  for (const v1::Cover& cover : row->covers()) {
    const InodeId directory(cover.directory());
    const auto visit = [&](std::string_view, const v1::SnapshotRow& snapshot) {
      if (snapshot.era() >= cover.end_era()) return false;
      if (IsShown(snapshot)) found = InodeInSlot(snapshot.slot(), user.id);
      return found == InodeId();
    };
    (void)ScanRows<v1::SnapshotRow>(view, schema::SnapshotPrefix(directory),
                                    schema::SnapshotKey(directory, cover.first_era()), visit)
        .ok();
    if (found != InodeId()) break;
  }
  return found;
}

// Layers exist only while the books are kept, so each row has its name.
std::string ClimbToRoot(const ReadView& view, InodeId inode, bool is_trashed) {
  std::string path;
  AncestorWalk at(view, inode);
  for (; at.id() != kRootInode; at.Up()) {
    auto row = at.FindInode().value_or(std::nullopt);
    if (is_trashed && (!row || row->name().empty() || path.empty())) {
      row = FindHoldingRow(view, {LayerUser::Kind::kTrash, at.id()}).value_or(std::nullopt);
    }
    if (!row || row->name().empty()) break;
    const std::string name = "/" + Printable(row->name());
    if (path.size() + name.size() > kMostPathBytes) break;
    path.insert(0, name);
    at.UseRow(*row);
  }
  return at.id() == kRootInode ? path : "..." + path;
}

}  // namespace

Result<std::vector<LayerUser>> FindLayerHolders(const ReadView& view, InodeId layer,
                                                size_t most_rows) {
  std::vector<LayerUser> holders;
  ASSIGN_OR_RETURN(const std::optional<v1::LayerRecord> record, FindLayer(view, layer));
  if (!record || record->state() == v1::LayerRecord::TOP) {
    holders.push_back({LayerUser::Kind::kFile, record ? InodeId(record->inode()) : layer});
    return holders;
  }
  size_t left = most_rows;
  for (std::deque<InodeId> open{layer}; !open.empty() && left > 0; open.pop_front()) {
    ASSIGN_OR_RETURN(const std::vector<LayerUser> users, FindLayerUsers(view, open.front(), left));
    left -= users.size();
    for (const LayerUser& user : users) {
      user.kind == LayerUser::Kind::kLayer ? open.push_back(user.id) : holders.push_back(user);
    }
  }
  std::ranges::stable_sort(holders, {}, &LayerUser::kind);
  return holders;
}

Result<std::vector<InodeId>> FindUnchangedInSnapshots(const ReadView& view, InodeId file) {
  std::vector<InodeId> found;
  ASSIGN_OR_RETURN(const auto live, FindInodeRow(view, file));
  if (!live) return found;
  ASSIGN_OR_RETURN(const std::vector<InodeId> parents, FindAllParents(view, *live));
  std::set<InodeId> seen;
  for (const InodeId parent : parents) {
    for (AncestorWalk at(view, parent, &seen); at; at.Up()) {
      RETURN_IF_ERROR(at.FindInode());
      ASSIGN_OR_RETURN(const auto snapshots, FindSnapshots(view, at.id()));
      const auto newest = std::find_if(snapshots.rbegin(), snapshots.rend(), IsShown);
      if (newest == snapshots.rend()) continue;
      const InodeId number = InodeInSlot(newest->slot(), file);
      const auto past = FindInodeRow(view, number).value_or(std::nullopt);
      if (past && past->attributes().version() == live->attributes().version())
        found.push_back(number);
    }
  }
  return found;
}

Result<std::map<InodeId, uint64_t>> FindFormerTrees(const ReadView& view, InodeId directory) {
  std::map<InodeId, uint64_t> trees;
  std::set<InodeId> seen;
  for (AncestorWalk at(view, directory, &seen); at; at.Up()) {
    ASSIGN_OR_RETURN(const std::optional<v1::InodeRecord> row, at.FindInode());
    if (!row) break;
    for (const v1::Cover& cover : row->former_covers()) {
      const InodeId tree(cover.directory());
      ASSIGN_OR_RETURN(const std::optional<uint64_t> era, FindNewestSnapshot(view, cover));
      ASSIGN_OR_RETURN(const bool is_inside, LiesInTree(view, directory, tree));
      if (era && !is_inside) trees[tree] = std::max(trees[tree], *era);
    }
  }
  return trees;
}

Result<std::optional<v1::InodeRecord>> FindHoldingRow(const ReadView& view, const LayerUser& user) {
  std::optional<v1::InodeRecord> row;
  if (user.kind == LayerUser::Kind::kFile) {
    ASSIGN_OR_RETURN(row, FindInodeRow(view, user.id));
  } else if (user.kind == LayerUser::Kind::kSnapshot) {
    ASSIGN_OR_RETURN(const auto saved, LoadRow<v1::SavedRow>(view, SavedInodeKey(user)));
    if (saved) row = saved->inode();
  } else if (user.kind == LayerUser::Kind::kTrash) {
    const std::optional<v1::TrashedInode> trashed = FindTrashedInode(view, user.id);
    if (trashed) row = trashed->inode();
  }
  return row;
}

std::string PathOfHolder(const ReadView& view, const LayerUser& user) {
  if (user.kind == LayerUser::Kind::kTrash) {
    const std::string path = ClimbToRoot(view, user.id, /*is_trashed=*/true);
    // A file that was open at its removal has come here without its name.
    return (path == "..." ? fmt::format("... inode {}", user.id) : path) + " (in the trash)";
  }
  if (user.kind != LayerUser::Kind::kSnapshot) return ClimbToRoot(view, user.id, false);
  const InodeId shown = NumberInShownSnapshot(view, user);
  if (shown == InodeId()) return ClimbToRoot(view, user.id, false) + " (in a hidden snapshot)";
  const std::string path = ClimbToRoot(view, shown, false);
  return path.starts_with('/') ? path : path + " (in a snapshot)";
}

Result<std::vector<InodeId>> FindLayersOfFile(const ReadView& view, InodeId inode,
                                              const v1::FileMap& file) {
  std::vector<InodeId> layers;
  v1::TokenClaims claims;
  RETURN_IF_ERROR(DescribeLayers(view, inode, file, claims));
  const InodeId top = claims.has_top() ? InodeId(claims.top()) : inode;
  if (top != InodeId()) layers.push_back(top);
  for (const v1::BaseLayer& base : claims.bases()) layers.emplace_back(base.id());
  return layers;
}

}  // namespace cairn
