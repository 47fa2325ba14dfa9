// Fits a mount to the export of its certificate. The metaservers enforce the export in any case;
// this makes the kernel and the mount's caches agree with them.
#pragma once

#include "cairn/v1/common.pb.h"
#include "fuse_client/mount_options.h"

namespace cairn::fuse {

// Adds the restrictions of `rule` to `arguments`; those that are there already stay.
void NarrowToExport(const v1::Export& rule, MountArguments& arguments);

}  // namespace cairn::fuse
