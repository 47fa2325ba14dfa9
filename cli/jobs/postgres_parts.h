// A tablespace or a separate WAL directory does not say which server uses it, and an idle server
// has none of its files open. So the leader cannot protect it, and the command looks on its host.
#pragma once

#include <string>

#include "cli/output/output.h"

namespace cairn {

// Fails if a running server links to the target. Warns if `source` is such a part.
Status CheckNoPostgresUses(const std::string& source, const std::string& target,
                           const Console& console);

}  // namespace cairn
