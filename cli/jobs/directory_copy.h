// Creates the directories on the way to what is restored, so that they guard it as before.
#pragma once

#include <sys/stat.h>

#include <filesystem>
#include <string>

#include "cairn/v1/common.pb.h"
#include "common/status.h"

namespace cairn {

// Returns "" if the directory has none, or it cannot be read.
std::string ReadAccessAcl(const std::filesystem::path& directory);

v1::Attributes PermissionsOf(const struct stat& directory, const std::string& access_acl);

// The new directory gets the mode, the group and the ACLs of `model`, and from root also the owner.
Status MakeDirectoryLike(const std::filesystem::path& model, const std::filesystem::path& path);

}  // namespace cairn
