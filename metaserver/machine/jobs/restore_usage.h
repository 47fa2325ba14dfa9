// Judges the quotas of a restore in place by its result (decision 0059). Pure.
#pragma once

#include <vector>

#include "cairn/v1/command.pb.h"
#include "cairn/v1/job_records.pb.h"
#include "metaserver/machine/quotas/standing.h"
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
// result alone exceeds it, and is larger than what it replaces. kBusy: mounts have reserved space
// that it needs.
Result<bool> CheckSwap(const ReadView& view, QuotaId quota, const UsageSwap& swap,
                       const v1::Time& now);

// Counts a restored inode for the quotas of its user and group.
void CountAdded(const v1::InodeRecord& inode, const MetadataTransaction& txn,
                v1::TreeJobRecord& job);
// Counts an inode that would go to the trash.
void CountFreed(const v1::InodeRecord& inode, v1::TreeJobRecord& job);

// Applies CheckSwap() to the quotas that count both trees, with what has been counted so far.
// `old_usage` is the present usage of the replaced tree.
Result<bool> CheckSharedQuotas(const v1::InodeRecord& result, Room old_usage, const v1::Time& now,
                               const v1::TreeJobRecord& job, const ReadView& view);

// Returns the quotas whose allowances may hold up the step. Some may not exist.
std::vector<QuotaId> FindQuotasOfRestore(const ReadView& view, const v1::TreeJobCommand& step);

}  // namespace cairn
