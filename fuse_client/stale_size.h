// Gives the kernel the smaller size of a file while read(2) or lseek(2) waits for it.
//
// The kernel discards the reply to a getattr if the inode was invalidated meanwhile, and keeps the
// size that it had before. SEEK_END then returns that size. A short read would correct it, but an
// invalidation voids that too, and the caller gets zeros beyond the end. No notification lowers a
// size. So the mount has the kernel ask again, through the caller's own descriptor (decision 0011).
#pragma once

#include <cstdint>

#include "absl/functional/function_ref.h"
#include "common/status.h"

namespace cairn::fuse {

// Does nothing unless `thread` is seen to be in such a call, and the kernel's size is above both
// `size` and `latest_size()`, which includes what was appended on this mount since. Fails with
// ESTALE if the kernel keeps its size. REQUIRES: the thread waits for this caller.
Status LowerStaleSize(uint32_t thread, uint64_t size, absl::FunctionRef<uint64_t()> latest_size);

}  // namespace cairn::fuse
