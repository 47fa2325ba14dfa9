// Whether a file or a directory is there, for decisions that a wrong yes would harm.
// FileSystem::Exists says yes when memory is too short to look; these return that error.
#pragma once

#include <string>

#include "common/file.h"
#include "common/status.h"

namespace cairn {

Result<bool> HasFile(FileSystem& files, const std::string& path);
// It lists the directory, so it is not for those with very many names.
Result<bool> HasDirectory(FileSystem& files, const std::string& path);

}  // namespace cairn
