// Refuses a change of copies or classes that cannot be carried out, or that lowers the fault
// tolerance without the operator's consent (decision 0070). Pure.
#pragma once

#include <string>

#include "common/status.h"
#include "metaserver/placement/plan_moves.h"

namespace cairn {

// kInvalidArgument: too few disks; kNotEmpty: it would be less safe, and that is not allowed.

// `wanted` is a pool of the shape with other copies or another class. kNoSpace: its data would not
// fit; kBusy: the sizes are not known yet.
Status CheckPoolChange(const ClusterShape& shape, const MovePolicy& policy, const v1::Pool& wanted,
                       bool allows_less_safe);

// For new files. The class is compared with the same copies on all disks.
Status CheckClassOfLayout(const ClusterShape& shape, const v1::Pool& wanted, bool allows_less_safe);

// For idle files, which are compared with those in the pool for writes.
Status CheckLaterPool(const ClusterShape& shape, const v1::Pool& writes, const v1::Pool& later,
                      bool allows_less_safe);

// Looks at the pools that would lose the disk.
Status CheckDiskClassChange(const ClusterShape& shape, ServerId disk, const std::string& disk_class,
                            bool allows_less_safe);

}  // namespace cairn
