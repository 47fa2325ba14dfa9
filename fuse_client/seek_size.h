// Gives the kernel the smaller size of a file while lseek(2) waits for it.
//
// The kernel discards the reply to a getattr if the inode was invalidated meanwhile, and SEEK_END
// then uses the size that it had before. No notification lowers a size. So the mount has the kernel
// ask again, through the caller's own descriptor, after those invalidations (decision 0011).
#pragma once

#include <cstdint>

#include "common/status.h"

namespace cairn::fuse {

// Does nothing unless `thread` is seen to be in lseek(2), and the kernel's size is above `size`.
// Fails with ESTALE if the kernel keeps that size. REQUIRES: the thread waits for this caller.
Status LowerSizeForSeek(uint32_t thread, uint64_t size);

}  // namespace cairn::fuse
