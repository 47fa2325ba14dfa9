// Turns paths as users type them into the paths of a transaction.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "cairn/v1/transaction.pb.h"
#include "common/status.h"

namespace cairn {

// Returns the deepest existing directory that has all paths of the request below it, and makes
// them relative to it. As in rename(2), symbolic links on the way are followed and the last name is
// not. The path of a sequential put may end with a slash, and keeps it.
Result<std::filesystem::path> MovePathsBelowOneDirectory(v1::TransactRequest& request);
// Does the same for the paths of any other request. REQUIRES: there is at least one.
Result<std::filesystem::path> CommonDirectoryOf(const std::vector<std::string*>& typed);

}  // namespace cairn
