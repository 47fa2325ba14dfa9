// Which hung disks have to lose their lease, so that their groups can go on without them. Pure.
#pragma once

#include <set>

#include "common/ids.h"
#include "metaserver/placement/plan_moves.h"

namespace cairn {

// A hung disk is shunned whenever one of its groups can write without it, or waits for it to
// leave. Once in each hang it is also shunned if a group could at least be read from another disk.
// It stays active in the groups that have no other member.
std::set<ServerId> PlanShunning(const ClusterShape& shape);

}  // namespace cairn
