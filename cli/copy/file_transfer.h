// Writes the contents and attributes of one regular file to the target.
//
// A new small file is written under its name. Any other is written to a temporary file, synced and
// renamed, so an interruption leaves the old version. Only a mirror changes files in place.
#pragma once

#include <cstdint>
#include <functional>

#include "cli/copy/walk.h"

namespace cairn::copying {

// A file of this size is synced before it gets its modification time, and can be resumed.
inline constexpr uint64_t kLargeFileBytes = 4u << 20;

// Several workers may share a large file. The last one calls `done`.
void TransferFile(Walk& walk, const Entry& entry, std::function<void(const Status&)> done);

}  // namespace cairn::copying
