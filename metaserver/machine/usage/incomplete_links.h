// Finds incomplete files in a tree (decision 0062). The usage totals count a file under only one of
// its names, so those with several links have an index.
#pragma once

#include <vector>

#include "namespace/rows/transaction.h"

namespace cairn {

void FollowIncompleteLinks(const ChangeSet& changes, MetadataTransaction& txn);

// Returns the first few that have a link in the tree, and that its totals do not count.
Result<std::vector<InodeId>> FindLinkedIncomplete(const ReadView& view, InodeId top);

// Returns whether the inode is an incomplete file, or a directory whose totals count one.
bool HasIncomplete(const ReadView& view, const v1::InodeRecord& inode);

}  // namespace cairn
