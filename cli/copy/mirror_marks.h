// Recognizes the targets of mirrors, which other copies must treat with care.
#pragma once

#include "cli/copy/node.h"

namespace cairn::copying {

// Fails if `source` lies in a mirror's target with an unfinished pass, which hides files.
Status CheckIsOutsidePass(const Node& source);

// Fails if the directory or one above it is a mirror's target that is not promoted. Its next pass
// would remove what is written there.
Status CheckIsOutsideTargets(const Node& directory);

}  // namespace cairn::copying
