// st_atime, which mounts tell some time after the read: with a commit of written data, or alone. By
// itself it changes neither st_ctime nor the inode's version. Pure.
#pragma once

#include "cairn/v1/command.pb.h"
#include "common/status.h"
#include "namespace/rows/transaction.h"

namespace cairn {

inline constexpr int kMaxAccessTimes = 1000;  // One command has at most so many.

// Whether the request says nothing else.
bool TellsOnlyOfReading(const v1::CommitWriteRequest& request);
// Such a request; of an inode of any type.
Result<v1::Outcome> NoteReading(const v1::CommitWriteRequest& request, MetadataTransaction& txn);
// Takes the times of many reads. It passes over the inodes that are gone.
Result<v1::Outcome> CommitAccessTimes(const v1::CommitAccessTimesRequest& request,
                                      MetadataTransaction& txn);

// False: nothing was told, or something later is known.
bool TakeAccessTime(const v1::CommitWriteRequest& request, v1::Attributes& attributes);

}  // namespace cairn
