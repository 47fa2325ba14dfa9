// What a mount is asked by ioctl(2) on any directory in it.
#pragma once

#include <sys/ioctl.h>

namespace cairn {

// Returns when all that is buffered has been written back; fails as fsync(2) does.
inline constexpr unsigned kWriteBackRequest = _IO(0xCA, 0x41);

// The mount is to accept changes again after a loss. Returns 1 if it had halted, and 0 otherwise.
// Only root and the user who mounted may ask.
inline constexpr unsigned kResumeRequest = _IO(0xCA, 0x48);

}  // namespace cairn
