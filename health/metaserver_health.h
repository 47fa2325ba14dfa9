// Judges the group of metaservers from what all of them say, for `cairn health` and the dashboard
// alike. Pure.
#pragma once

#include <vector>

#include "cairn/v1/admin.pb.h"
#include "health/metaserver_view.h"

namespace cairn {

// The problems of the whole group come first, and then those of each member.
std::vector<v1::HealthItem> DiagnoseMetaservers(const GroupView& group);

}  // namespace cairn
