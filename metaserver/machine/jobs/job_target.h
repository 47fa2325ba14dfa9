// Gives the result of a job its name, and moves what was there aside (rule S9). Pure.
#pragma once

#include <cstddef>
#include <vector>

#include "cairn/v1/job_records.pb.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// One command moves at most so many entries out of a directory, and as many into it.
inline constexpr size_t kMostEntriesReplaced = 4096;

// Returns the target's directory if the caller could put the result there now.
Result<v1::InodeRecord> CheckJobTarget(const v1::TreeJobOrder& order,
                                       const MetadataTransaction& txn);
// Returns kQuotaExceeded if what the order expects cannot fit.
Status CheckRoomForJob(const v1::TreeJobOrder& order, const v1::Time& now, const ReadView& view);
// `result` is the top of the job's hidden tree, or a file that has not been added yet. The
// job keeps its top if some entries are left for another command.
Status PlaceResult(v1::InodeRecord& result, const v1::Time& now, v1::TreeJobRecord& job,
                   MetadataTransaction& txn);

// Returns what the order would replace, or 0.
InodeId LiveTargetOf(const ReadView& view, const v1::TreeJobOrder& order);
// Returns what now has the path that a directory of the job's hidden tree will get, or 0.
Result<InodeId> FindLiveCounterpart(const ReadView& view, const v1::TreeJobRecord& job,
                                    InodeId hidden);

// Two restores in place would mix their entries, or the earlier one would undo the later one.
Status CheckNoOverlap(const ReadView& view, const v1::TreeJobOrder& order,
                      const std::vector<v1::TreeJobRecord>& jobs);

}  // namespace cairn
