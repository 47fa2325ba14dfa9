// The directories in which this host's processes work. A restore in place keeps those if it can,
// because a shell would otherwise go on working in the replaced tree.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/verb.h"

namespace cairn {

struct WorkingDirectory {
  std::string path;
  uint64_t inode = 0;
  std::string process;  // The id of one process that is in it.
};

// Returns those at or below the absolute path `top`, as far as the caller may see their processes.
std::vector<WorkingDirectory> FindWorkingDirectories(const std::string& top);

// Names those whose path now leads elsewhere.
void WarnOfReplacedDirectories(const std::vector<WorkingDirectory>& directories,
                               const Console& console);

}  // namespace cairn
