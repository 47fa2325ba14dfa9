// Finds the changes that others have made to a target on Cairn, by the diff to its last published
// snapshot. Other targets have no diff, so only a verification examines them.
#pragma once

#include <cstdint>

#include "cli/copy/copy_order.h"
#include "cli/copy/copy_report.h"
#include "cli/mirror/mirror_target.h"

namespace cairn::mirroring {

// Checks that nobody has changed the target since its last pass. If the pass `rolls_back`, changes
// are kept in a snapshot instead, and so are those from the time of an incomplete pass. Returns
// whether the pass has to visit every directory.
Result<bool> CheckTargetIsUnchanged(const CairnDirectory& source, TargetState& state,
                                    MirrorTarget& target, bool rolls_back,
                                    const copying::CopyTuning& tuning, copying::CopyReport& report);

Result<bool> IsChangedByOthers(const TargetState& state, const MirrorTarget& target);
// Prints the first of those changes, and returns their number. REQUIRES: the target is on Cairn.
Result<size_t> ListChangesOfOthers(const TargetState& state, const MirrorTarget& target,
                                   copying::CopyReport& report);

// Compares the target's new snapshot `copy_id` with the source's wherever it differs from the
// published one: names, attributes, and the blocks written in place. The differences were made
// during the pass.
Status CompareNewCopy(const Node& source, uint64_t copy_id, const TargetState& state,
                      const MirrorTarget& target, const copying::CopyTuning& tuning,
                      copying::CopyReport& report);

}  // namespace cairn::mirroring
