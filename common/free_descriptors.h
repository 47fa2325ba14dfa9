// Whether this process can open more files and sockets.
#pragma once

#include <cstddef>

#include "common/status.h"

namespace cairn {

// A metaserver or a disk needs at most so many to start.
inline constexpr size_t kDescriptorsToStart = 64;

// kShortage: the process cannot open `count` more. It finds out by holding them for a moment.
Status CheckFreeDescriptors(size_t count);

}  // namespace cairn
