// Who may take a snapshot, and what no request may do to one (decision 0050). Pure.
#pragma once

#include <cstdint>

#include "cairn/v1/snapshots.pb.h"
#include "metaserver/leader/access/request_scope.h"
#include "namespace/rows/read_view.h"

namespace cairn {

// Root may, and the directory's owner unless a quota applies in it, to that user or a group:
// snapshots do not count for quotas, and so would be a way around them. The root of an export
// cannot lift a quota, and so is held to that too.
Status CheckMayTakeSnapshot(const ReadView& view, InodeId directory, const v1::Caller& caller,
                            bool is_of_export);
// The same for the owner of a schedule or a mirror. Only the directory's group is known then.
Status CheckMayTakeAs(const ReadView& view, InodeId directory, uint32_t uid, bool is_restricted);
Status CheckScheduleMayRun(const ReadView& view, InodeId directory,
                           const v1::SnapshotSchedule& schedule);

// Returns kReadOnly.
Status SnapshotIsReadOnly();
bool NamesSnapshot(const CommandTargets& targets);
// Returns that error if a request that names a snapshot would change it, and kCrossDevice if it
// would link one of its files elsewhere. kStaleHandle: it names an inode that was outside the tree.
Status CheckUseOfSnapshot(const ReadView& view, const RequestScope& scope);

}  // namespace cairn
