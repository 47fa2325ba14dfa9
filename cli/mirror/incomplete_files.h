// Removes the marks that lost writes leave on a Cairn target's files (decision 0062).
#pragma once

#include "cli/copy/copy_report.h"
#include "cli/mirror/mirror_target.h"

namespace cairn::mirroring {

// Empties the marked files, so that the walk copies them again. Until then every sync fails, also
// those that have to precede the walk. A file that cannot be emptied fails the next sync.
void EmptyIncompleteFiles(const MirrorTarget& target, copying::CopyReport& report);

}  // namespace cairn::mirroring
