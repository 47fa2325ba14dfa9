// Keeps stores through mmap(2) within the quotas. A dirty page cannot be refused (rule Q2), so the
// mount charges a hole earlier, when the kernel reads it for a page fault.
#pragma once

#include <functional>

#include "client/mount_parts.h"

namespace cairn::client {

// See MountedFileSystem::AdmitMappedPages.
Status ChargeMappedHoles(const MountParts& mount, FileState& file, ByteRange bytes,
                         const std::function<bool()>& may_be_fault);

}  // namespace cairn::client
