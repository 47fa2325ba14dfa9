// Publishes a restore in place (decision 0059). The target directory keeps its inode, and so do
// directories below it. Only their entries are exchanged. Pure.
#pragma once

#include "cairn/v1/command.pb.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// Runs one PUBLISH, and returns true after the last one. The exchange is atomic unless it moves
// more than kMostEntriesReplaced entries in one direction.
Result<bool> PublishInPlace(const v1::Command& command, v1::TreeJobRecord& job,
                            MetadataTransaction& txn);

// Does the same in one command for a file that has not been added yet.
Status ReplaceWithFile(const v1::Command& command, v1::InodeRecord& file, v1::TreeJobRecord& job,
                       MetadataTransaction& txn);

}  // namespace cairn
