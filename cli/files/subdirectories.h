// Finds the directories below a directory of a mount.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "common/clock.h"
#include "common/status.h"

namespace cairn {

using SubdirectoryVisitor = std::function<Status(uint64_t inode)>;

// Calls `visit` for every directory below `top`, before it lists that directory. It follows no
// symbolic link and enters no other mount. Returns why each directory that it had to pass over was
// passed over, such as a frozen one that `visit` cannot change. Any other failure of `visit` ends
// the walk, and so does the deadline (kDeadlineExceeded).
Result<std::vector<std::string>> VisitSubdirectories(const std::string& top, Deadline deadline,
                                                     const SubdirectoryVisitor& visit);

}  // namespace cairn
