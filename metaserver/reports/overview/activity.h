// Who does what: the reports of mounts and disks as rates. Pure.
#pragma once

#include <map>

#include "cairn/v1/admin.pb.h"
#include "metaserver/reports/health/health.h"
#include "metaserver/store/kv_store.h"

namespace cairn {

using MountReports = std::map<SessionId, v1::ActivityReport>;

v1::ActivityRates TotalRates(const MountReports& reports);

// Lists the mounts and disks of `status`, without directories.
v1::GetActivityResponse ListActivity(const v1::GetStatusResponse& status,
                                     const MountReports& reports, const ServersHealth& servers);

// Adds the busiest directories. A file counts for the directory that it is in, and not for those
// above. One row without a path holds the rest, such as files that are gone or not yet committed.
void AddDirectoryActivity(const ReadView& view, const MountReports& reports,
                          v1::GetActivityResponse& activity);

}  // namespace cairn
