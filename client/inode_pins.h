// Implements MountedFileSystem::LookupAndPin (decision 0055).
#pragma once

#include <functional>
#include <memory>

#include "client/file_system.h"

namespace cairn::client {

struct PinSource {
  // Resolves the name. The pin keeps a copy of this function.
  std::function<Result<Entry>()> lookup;
  // Keeps a regular file open, without the kernel's knowledge, while the result exists.
  std::function<Result<std::shared_ptr<void>>(InodeId, int flags)> hold;
};

// Repeats the lookup for as long as its inode is replaced before it is pinned.
Result<PinnedInodePtr> PinByName(MountedFileSystem& files, const Identity& who,
                                 const PinSource& source, Deadline deadline);

}  // namespace cairn::client
