// Takes renamed files out of a target's staging directory, where nobody would look for them.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "cli/copy/copy_order.h"
#include "cli/copy/copy_report.h"

namespace cairn::mirroring {

using copying::Node;

// Gives staged files their new names before the copy can fill the target or lose its source. The
// copy tries again what fails here, and reports it.
void PlaceStagedFiles(const copying::Change& root, const Node& target, const Node& staging,
                      int jobs, copying::CopyReport& report);

// Returns the staged names by the source's inode.
Result<std::map<uint64_t, std::string>> ListStagedFiles(const Node& staging);

// Removes the names that are only further links of the target's files.
Status RemoveStagedLinks(const Node& staging);

}  // namespace cairn::mirroring
