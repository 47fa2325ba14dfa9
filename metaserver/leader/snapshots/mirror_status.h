// Describes mirrors for listings, health and the dashboard. Pure.
#pragma once

#include "cairn/v1/admin.pb.h"
#include "cairn/v1/mirrors.pb.h"
#include "metaserver/machine/snapshots/mirror_rows.h"

namespace cairn {

// Returns the time since the snapshot of the last good pass, or else since the mirror was added.
uint64_t MirrorAgeSeconds(const v1::MirrorRow& row, const v1::Time& now);
bool IsBehind(const v1::MirrorRow& row, const v1::Time& now);

// The result has no path.
Result<v1::MirrorStatus> DescribeMirror(const ReadView& view, const Mirror& mirror,
                                        const v1::Time& now);
Result<v1::ListMirrorsResponse> ListMirrors(const ReadView& view,
                                            const v1::ListMirrorsRequest& request,
                                            const v1::Time& now);
Status CountMirrorSnapshots(const ReadView& view, const v1::Time& now, v1::SnapshotSpace& space);

}  // namespace cairn
