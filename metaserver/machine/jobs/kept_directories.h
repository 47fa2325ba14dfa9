// Chooses the live directories that keep their inodes in a restore in place. Pure.
#pragma once

#include "cairn/v1/job_records.pb.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// Pairs them with those of the job's hidden tree: all that have settings, and then others for as
// long as the exchange stays atomic. A directory with settings that the snapshot lacks is emptied.
// None stays if the caller can only rename the target and that loses no setting.
Status PairDirectories(const v1::InodeRecord& top, const v1::Time& now, v1::TreeJobRecord& job,
                       const MetadataTransaction& txn);

// Returns whether the directory lies below the order's target, and keeping it would change nothing
// else about the restore: the snapshot has its path, and the caller owns all on the way.
bool CanKeepUnnoticed(const ReadView& view, const v1::TreeJobOrder& order, InodeId directory);

}  // namespace cairn
