// Decides what a command may do for its caller. The kernel checks none of a command's paths, so
// this looks up what it would have used: the caller's capabilities and mounts (decision 0061).
#pragma once

#include <optional>
#include <vector>

#include "fuse_client/fuse_bridge.h"

namespace cairn::fuse {

// Returns kPermission if the mount allows no commands.
Result<Identity> IdentifyCommandCaller(fuse_req_t request);

// Returns nullopt if the caller may have mounts on this one that its table does not show.
std::optional<std::vector<MountEntry>> ReadCallersMounts(fuse_req_t request);

Result<CoveredInodes> FindCoveredInodes(fuse_req_t request, const Identity& who);

// Lets any signal end the request.
void AllowInterrupt(fuse_req_t request);

// Returns whether the caller of the current request has the capabilities of root on this host.
bool CallerOverridesPermissions();

}  // namespace cairn::fuse
