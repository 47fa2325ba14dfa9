// Saves and restores all that the kernel's handles and nodes stand for (decision 0072).
#pragma once

#include <vector>

#include "cairn/v1/handover.pb.h"
#include "fuse_client/fuse_bridge.h"

namespace cairn::fuse {

// Sets all but the descriptor, the place and the waiting requests.
void DescribeConnection(const KernelLink& link, v1::SavedConnection& connection);

// Returns kBusy if the file system has not settled. REQUIRES: the gate is sealed.
Status SaveMount(MountContext& mount, v1::MountHandover& saved);
// `files` are those that the file system has inherited. REQUIRES: the session is not served yet.
Status RestoreMount(const v1::MountHandover& saved, const std::vector<OpenFilePtr>& files,
                    MountContext& mount);

}  // namespace cairn::fuse
