// Recognizes the targets of mirrors, which other copies must treat with care.
#pragma once

#include "cli/copy/node.h"

namespace cairn::copying {

// Fails if `source` lies in a mirror's target whose last pass is unfinished or has failed.
Status CheckIsOutsidePass(const Node& source);

// Returns a text that changes when a pass begins in the target in which `source` lies.
std::string DescribePasses(const Node& source);

// If `source` lies in a target without snapshots, no pass starts there while the result is open. It
// would replace the only copy by a half-restored one.
Node HoldOffPasses(const Node& source);

// Fails if the directory or one above it is a mirror's target that is not promoted. Its next pass
// would remove what is written there.
Status CheckIsOutsideTargets(const Node& directory);

// Fails if the entry is or contains a mirror's target that is not promoted.
Status CheckHoldsNoTarget(const Node& parent, const std::string& name);

}  // namespace cairn::copying
