// Queries a running mount. Nothing here needs a metaserver, or hangs if the mount does.
#pragma once

#include <string>

#include "cairn/v1/diagnosis.pb.h"
#include "common/mount_table.h"

namespace cairn {

// Returns the Cairn mount that contains `path`.
Result<MountEntry> FindMountContaining(const std::string& path);

// Blocks for `interval`. The paths in the report are those of this process.
// kUnavailable: the mount's process is gone. kDeadlineExceeded: it does not answer.
Result<v1::MountReport> ObserveMount(const MountEntry& mount, Duration interval,
                                     bool probes_servers);

// Returns the level to which the mount returns after `seconds`.
Result<std::string> ChangeMountLogLevel(const MountEntry& mount, const std::string& level,
                                        uint32_t seconds);

}  // namespace cairn
