// Judges the quotas of a restore in place by its result, and moves the replaced tree to the trash
// if both do not fit (decision 0059). Pure.
#pragma once

#include "cairn/v1/command.pb.h"
#include "metaserver/quotas/standing.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// Returns what a file, or a directory and all below it, count for a quota.
Room UsageOf(const ReadView& view, const v1::InodeRecord& inode);

struct UsageSwap {
  Room added;
  Room replaced;
  bool is_counted = false;  // The quota's usage includes `added` already.
};

// Returns whether the quota, if it exists, is exceeded while both are kept. kQuotaExceeded: the
// result alone exceeds it, and is larger than what it replaces.
Result<bool> CheckSwap(const ReadView& view, QuotaId quota, const UsageSwap& swap,
                       const v1::Time& now);

// Returns whether the caller could remove every entry of the directory, perhaps after a chmod.
bool MayEmptyDirectory(const v1::InodeRecord& directory, const v1::Caller& caller);

// Moves some of what has the job's kept name to the trash, and returns true when it has finished.
// What the caller could not remove stays, and so do frozen files and directories with snapshots.
Result<bool> DiscardReplaced(const v1::Command& command, v1::TreeJobRecord& job,
                             MetadataTransaction& txn);

}  // namespace cairn
