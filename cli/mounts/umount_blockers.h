// Explains why a mount is busy.
#pragma once

#include "common/mount_table.h"

namespace cairn {

// Adds the processes and the nested mounts that use `mount` to a kInUse error. Reads only /proc, so
// it does not hang if the mount does.
Status WithUnmountBlockers(const Status& refusal, const MountEntry& mount);

}  // namespace cairn
