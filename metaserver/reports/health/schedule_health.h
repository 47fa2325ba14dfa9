// The health of the schedules of snapshots. Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cairn/v1/admin.pb.h"
#include "common/ids.h"
#include "namespace/rows/read_view.h"

namespace cairn {

// `troubles` says for each directory why its schedule's last try has failed.
std::vector<v1::HealthItem> DiagnoseSchedules(const ReadView& view,
                                              const std::map<InodeId, std::string>& troubles);

}  // namespace cairn
