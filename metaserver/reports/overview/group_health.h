// The health of the metaservers, as one of them sees it. Pure.
#pragma once

#include <vector>

#include "cairn/v1/admin.pb.h"

namespace cairn {

// Has DiagnoseMetaservers() judge by `group`, which is the leader's word if a leader answers, and
// by `members`.
std::vector<v1::HealthItem> DiagnoseMetaserverGroup(const v1::Overview& overview);

}  // namespace cairn
