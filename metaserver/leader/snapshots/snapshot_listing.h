// Lists the snapshots of many directories, with the space that only they hold.
#pragma once

#include <optional>
#include <string>

#include "cairn/v1/quotas.pb.h"
#include "cairn/v1/snapshots.pb.h"
#include "metaserver/leader/snapshots/held_space.h"
#include "namespace/rows/read_view.h"

namespace cairn {

// Returns the path from `top` down to the directory, if the caller may list every directory on it.
std::optional<std::string> FindListablePath(const ReadView& view, InodeId directory, InodeId top,
                                            const v1::Caller& caller);

v1::SnapshotInfo DescribeSnapshot(const v1::SnapshotRow& snapshot);

// Returns one page of the directories at or below that of the request which the caller can list.
Result<v1::ListSnapshotsResponse> ListSnapshotsBelow(const ReadView& view,
                                                     const v1::ListSnapshotsRequest& request,
                                                     const HeldSpace& held);

// Adds the directories whose snapshots hold most.
void AddLargestSnapshots(const ReadView& view, const HeldSpace& held, v1::RoomUse& room);

}  // namespace cairn
