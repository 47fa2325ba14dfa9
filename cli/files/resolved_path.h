// Resolves paths also if the working directory lies below one that the caller may not search, as
// after `sudo -u`. System calls reach such files only by a relative path.
#pragma once

#include <sys/stat.h>

#include <filesystem>
#include <system_error>

namespace cairn {

// Returns the path as the table of mounts would name it. Its last parts need not exist.
std::filesystem::path RealPathOf(const std::filesystem::path& path, std::error_code& error);
// Returns the same place relative to the working directory, if the caller may not use `real`.
std::filesystem::path ReachablePathOf(const std::filesystem::path& real);
// Calls lstat(2) with that path.
int LstatReachable(const std::filesystem::path& real, struct stat* attributes);
// Returns a path without symbolic links by which the caller can reach the existing file.
std::filesystem::path ResolveExistingPath(const std::filesystem::path& path,
                                          std::error_code& error);

}  // namespace cairn
