// Finds out what lies in a frozen tree, and keeps it from changing (rule F1). Only the top of a
// tree is marked, so freezing costs the same for any size. Pure.
#pragma once

#include <vector>

#include "cairn/v1/command.pb.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// Returns the tops of all frozen trees in which the inode has a name, the nearest first. A top lies
// in its own tree.
Result<std::vector<InodeId>> FindFrozenTops(const ReadView& view, const v1::InodeRecord& inode);
// Returns kPermission if there is one. It reads one row in a cluster without frozen trees.
Status CheckNotFrozen(const ReadView& view, const v1::InodeRecord& inode);
// A transaction's counters are newer than that row.
Status CheckNotFrozen(const MetadataTransaction& txn, const v1::InodeRecord& inode);
// Puts the nearest top into the attributes of a directory that is about to be told to a mount.
void ShowFrozenTop(const ReadView& view, v1::InodeRecord& directory);

// Returns kPermission if the command has changed, or begun to write, what is frozen. The top
// of a tree may be renamed.
Status CheckNothingFrozenChanges(const v1::Command& command, const ChangeSet& changes,
                                 const MetadataTransaction& txn);

}  // namespace cairn
