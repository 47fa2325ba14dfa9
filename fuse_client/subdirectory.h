// A mount of a part of the cluster.
#pragma once

#include <string_view>

#include "client/file_system.h"

namespace cairn::fuse {

// The directory at `path` ("/a/b") as `who` may reach it; symbolic links are not followed, for they
// are meant from wherever the cluster is mounted. "" and "/" are the cluster's root. The error
// names the part that is missing, no directory or closed to `who`; kInvalidArgument: "..".
// kAccessDenied: the mount has an export, and `path` lies outside it.
Result<InodeId> FindSubdirectory(MountedFileSystem& files, const Identity& who,
                                 std::string_view path);

// Who this process is, with all groups.
Identity OwnIdentity();

}  // namespace cairn::fuse
