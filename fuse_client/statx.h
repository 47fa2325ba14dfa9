// Attributes as the kernel takes them for statx(2) when the time of birth is wanted.
#pragma once

#include "client/file_system.h"
#include "fuse_client/kernel_messages.h"

namespace cairn::fuse {

// `valid_seconds`: how long the kernel may keep them.
StatxOut StatxFrom(const Entry& entry, double valid_seconds);

}  // namespace cairn::fuse
