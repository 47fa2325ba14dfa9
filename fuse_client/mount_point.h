// Where a mount goes.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/descriptor.h"
#include "common/status.h"

namespace cairn::fuse {

// Cuts a list of UNIX sockets, as a dev cluster has, down to the first, and keeps other sources as
// they are. The result is still a source of the same cluster and directory, because `cairn` finds
// the cluster of a mount by it, and a remount parses it.
std::string ShortSource(std::string_view source);

// The directory at `path`, without symbolic links, if `source` can be mounted there. Never waits
// for what is mounted there. Errors say what to do: kNotFound, kNotDirectory; kInUse: the same is
// mounted there already.
Result<std::string> FindMountPoint(const std::string& path, std::string_view source);
// The same for the place that was found, once nothing but mount(2) is left to do: a Cairn mount
// whose process has died there is taken away, for until then programs must not see what lies below
// it. Others who want to mount there wait until the answer is closed. kPermission: somebody else's
// dead mount.
Result<Descriptor> ClearMountPoint(const std::string& place, std::string_view source);

// How the Cairn mount at `path` is mounted now: "ro,nosuid,relatime". kNotFound: there is none.
Result<std::string> OptionsAt(const std::string& path);
// Changes these, for the kernel alone: `words` are those of MountArguments::kernel. Root only.
Status Remount(const std::string& path, const std::vector<std::string>& words);
// Has the mount at `path` commit every change of names before its call returns.
Status MakeNamesDurable(const std::string& path);

}  // namespace cairn::fuse
