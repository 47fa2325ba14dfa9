// Finds the inode that a request names by its number or by its path.
#pragma once

#include <string_view>
#include <vector>

#include "common/ids.h"
#include "common/status.h"
#include "namespace/rows/read_view.h"

namespace cairn {

// Returns `inode`, which may be gone, or for 0 the one at `path`. That is absolute within the file
// system, and symbolic links are not followed. kNotFound, kNotDirectory and kInvalidArgument are
// about the path.
Result<InodeId> FindInode(const ReadView& view, InodeId inode, std::string_view path);
// Returns the inodes that such a path leads through, as far as it leads.
std::vector<InodeId> FindInodesOnPath(const ReadView& view, std::string_view path);

}  // namespace cairn
