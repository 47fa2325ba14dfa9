#include "metaserver/machine/frozen/frozen_trees.h"

#include <sys/stat.h>

#include <algorithm>
#include <set>

#include "common/cluster_version.h"
#include "metaserver/machine/rows/name_rows.h"
#include "namespace/rows/ancestor_walk.h"
#include "namespace/snapshot_ids.h"

namespace cairn {
namespace {

Status FrozenError() {
  return {ErrorCode::kPermission, "the path is in a frozen tree: run 'cairn thaw' first"};
}

// Adds the tops at and above the directory, as far as they are not `seen`.
Status AddTopsAbove(const ReadView& view, InodeId directory, std::set<InodeId>& seen,
                    std::vector<InodeId>& tops) {
  for (AncestorWalk at(view, directory, &seen); at; at.Up()) {
    ASSIGN_OR_RETURN(const auto record, at.FindInode());
    if (record && record->attributes().frozen_top() != 0) tops.push_back(at.id());
  }
  return OkStatus();
}

bool HasFrozenTrees(const ReadView& view) {
  const Result<v1::StateRecord> state = LoadState(view);
  return !state || state->books().frozen_count() > 0;
}

Status CheckInNoFrozenTree(const ReadView& view, const v1::InodeRecord& inode) {
  ASSIGN_OR_RETURN(const std::vector<InodeId> tops, FindFrozenTops(view, inode));
  return tops.empty() ? OkStatus() : FrozenError();
}

Status CheckInodeChange(const InodeChange& change, const ChangeSet& changes, const ReadView& view,
                        std::set<InodeId>& seen) {
  if (!change.before || change.before->links == 0) return OkStatus();
  const InodeSummary& before = *change.before;
  const bool is_moved =
      std::ranges::count(changes.added_names, change.inode, &NameChange::inode) > 0;
  if (before.is_frozen_top && !is_moved) return FrozenError();
  std::vector<InodeId> tops;
  if (change.inode != kRootInode) RETURN_IF_ERROR(AddTopsAbove(view, before.parent, seen, tops));
  if (!tops.empty()) return FrozenError();
  if (S_ISDIR(before.mode) || before.links == 1) return OkStatus();
  // A name that has gone from a frozen directory has changed that one too.
  ASSIGN_OR_RETURN(const v1::InodeRecord file, LoadInode(view, change.inode));
  return CheckInNoFrozenTree(view, file);
}

}  // namespace

Result<std::vector<InodeId>> FindFrozenTops(const ReadView& view, const v1::InodeRecord& inode) {
  std::vector<InodeId> tops;
  // A snapshot of a frozen tree can still be removed.
  if (inode.attributes().links() == 0 || IsInSnapshot(InodeId(inode.attributes().inode()))) {
    return tops;
  }
  std::vector<InodeId> directories{InodeId(inode.attributes().inode())};
  if (!IsDirectory(inode)) {
    ASSIGN_OR_RETURN(directories, FindAllParents(view, inode));
  }
  std::set<InodeId> seen;
  for (const InodeId directory : directories) {
    RETURN_IF_ERROR(AddTopsAbove(view, directory, seen, tops));
  }
  return tops;
}

Status CheckNotFrozen(const ReadView& view, const v1::InodeRecord& inode) {
  return HasFrozenTrees(view) ? CheckInNoFrozenTree(view, inode) : OkStatus();
}

Status CheckNotFrozen(const MetadataTransaction& txn, const v1::InodeRecord& inode) {
  return txn.state().books().frozen_count() > 0 ? CheckInNoFrozenTree(txn, inode) : OkStatus();
}

void ShowFrozenTop(const ReadView& view, v1::InodeRecord& directory) {
  if (!HasFrozenTrees(view)) return;
  const Result<std::vector<InodeId>> tops = FindFrozenTops(view, directory);
  if (tops && !tops->empty()) directory.mutable_attributes()->set_frozen_top(tops->front().value);
}

Status CheckNothingFrozenChanges(const v1::Command& command, const ChangeSet& changes,
                                 const MetadataTransaction& txn) {
  if (txn.state().books().frozen_count() == 0) return OkStatus();
  // The lost write is older than the freeze.
  if (command.set_attributes().has_mark_incomplete() &&
      txn.state().cluster_version() >= kSharedHostsClusterVersion)
    return OkStatus();
  std::set<InodeId> seen;
  for (const InodeChange& change : changes.inodes) {
    RETURN_IF_ERROR(CheckInodeChange(change, changes, txn, seen));
  }
  for (const FileUse& use : changes.uses) {
    if (use.kind != FileUse::Kind::kBeganWriting) continue;
    ASSIGN_OR_RETURN(const v1::InodeRecord file, LoadInode(txn, use.inode));
    RETURN_IF_ERROR(CheckInNoFrozenTree(txn, file));
  }
  return OkStatus();
}

}  // namespace cairn
