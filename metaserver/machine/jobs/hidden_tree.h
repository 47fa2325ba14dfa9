// Builds the tree of a job below a directory without a name, and takes it apart again. No path
// leads there, so no mount has to hear of any of it (rule S9). Pure.
#pragma once

#include <cstddef>

#include "cairn/v1/command.pb.h"
#include "metaserver/machine/jobs/inode_copier.h"

namespace cairn {

// These change `job`, and the caller stores it.

// Makes the top directory.
Status BeginHiddenTree(const SourceEntry& top, const InodeCopier& copier, const v1::Time& now,
                       v1::TreeJobRecord& job, MetadataTransaction& txn);
// Copies about so many inodes, directory by directory. The tree is whole when `head` is `tail`.
Status GrowHiddenTree(TreeSource& source, const InodeCopier& copier, size_t most,
                      const v1::Time& now, v1::TreeJobRecord& job, MetadataTransaction& txn);
// Removes about so many inodes and rows of the job, and returns true when none is left.
Result<bool> ShrinkHiddenTree(size_t most, const v1::Command& command, v1::TreeJobRecord& job,
                              MetadataTransaction& txn);

// Ends a change that the feed and the trash are not to tell of.
void EndHiddenChange(const v1::Time& now, MetadataTransaction& txn);

}  // namespace cairn
