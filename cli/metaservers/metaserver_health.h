// What is wrong with the group of metaservers. One alone cannot tell: it is judged from what
// all of them say. Pure.
#pragma once

#include <vector>

#include "cairn/v1/admin.pb.h"
#include "cli/metaservers/group_view.h"

namespace cairn {

// META_UNBORN, META_NO_LEADER, META_NO_QUORUM, META_FULL (errors), META_NEAR_FULL, META_DOWN and
// META_BEHIND (warnings).
std::vector<v1::HealthItem> DiagnoseMetaservers(const GroupView& group);

// CLOCK_SKEW for each metaserver whose clock is far from the leader's.
std::vector<v1::HealthItem> DiagnoseMetaserverClocks(const Survey& survey);

}  // namespace cairn
