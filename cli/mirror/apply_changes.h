// Changes a target that holds one snapshot into a copy of another (decision 0069).
#pragma once

#include <functional>

#include "cli/copy/copy_order.h"
#include "cli/copy/copy_report.h"
#include "cli/mirror/change_plan.h"
#include "cli/mirror/mirror_target.h"

namespace cairn::mirroring {

// Returns the order for copying a snapshot, which removes what the snapshot lacks.
copying::CopyOrder SnapshotCopyOrder(const copying::CopyTuning& tuning);

// Links the kept files into the staging directory, moves the renamed ones there, removes the rest,
// and syncs. It creates no other name, so it can be repeated until anything is attached.
Status Detach(const ChangePlan& plan, int jobs, MirrorTarget& target, copying::CopyReport& report);

// Moves the staged files to their new names, and copies what has changed. REQUIRES: Detach().
Status Attach(const ChangePlan& plan, copying::CopyOrder order, const Node& older,
              const Node& newer, MirrorTarget& target, copying::CopyReport& report);

// Keeps the present state of a Cairn target as a snapshot, and returns that.
Result<v1::SnapshotInfo> KeepPresentState(const MirrorTarget& target, const std::string& occasion,
                                          copying::CopyReport& report);
// Returns a Cairn target from `present`, its newest snapshot, to an earlier one of its own. If it
// `clones`, large files need no space, but a pass in the other direction then has to copy them
// whole.
Status RollBack(const v1::SnapshotInfo& earlier, const v1::SnapshotInfo& present,
                const copying::CopyTuning& tuning, MirrorTarget& target,
                copying::CopyReport& report, bool clones = false);

}  // namespace cairn::mirroring
