// Shows the frozen trees at, above and below a path.
#pragma once

#include <string>

#include "cli/files/local_file.h"
#include "cli/output/output.h"

namespace cairn {

Status PrintFrozenTrees(const std::string& path, bool json, const Console& console);

// Prints nothing if the mount cannot tell.
void PrintContainingFrozenTrees(const std::string& path, const LocalFile& file,
                                const Console& console);

}  // namespace cairn
