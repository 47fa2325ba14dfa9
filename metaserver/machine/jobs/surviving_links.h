// Decides when a restore gives a name back to a file that lives on under another one. A clone would
// split the hard link, and count twice for quotas. Pure.
#pragma once

#include "metaserver/machine/jobs/tree_source.h"

namespace cairn {

// Returns the live file if it still equals this one of a snapshot and has a name outside the
// order's target. Returns 0 otherwise.
InodeId FindSurvivor(const ReadView& view, const v1::InodeRecord& past,
                     const v1::TreeJobOrder& order);

// Returns whether link(2) could give the entry's survivor a name at the target.
bool MayRelink(const SourceEntry& entry, const v1::TreeJobOrder& order,
               const MetadataTransaction& txn);

}  // namespace cairn
