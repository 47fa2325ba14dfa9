// Moves the tree that a restore has replaced to the trash, if a quota has no space for it. What the
// caller could not remove stays, and so do frozen files and directories with snapshots. Pure.
#pragma once

#include "cairn/v1/command.pb.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// Returns whether the caller could remove every entry of the directory, perhaps after a chmod.
bool MayEmptyDirectory(const v1::InodeRecord& directory, const v1::Caller& caller);

// Counts some of what DiscardReplaced() would free, and returns true when it has finished.
Result<bool> SurveyReplaced(const v1::InodeRecord& old, v1::TreeJobRecord& job,
                            const MetadataTransaction& txn);

// Moves some of what has the job's kept name to the trash, and returns true when it has finished.
Result<bool> DiscardReplaced(const v1::Command& command, v1::TreeJobRecord& job,
                             MetadataTransaction& txn);

}  // namespace cairn
