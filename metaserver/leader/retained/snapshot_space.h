// Measures the disk space that snapshots hold and no live file shows.
#pragma once

#include "metaserver/leader/retained/paced_scan.h"
#include "metaserver/leader/snapshots/held_space.h"

namespace cairn {

// Blocks that snapshots of several directories hold count for one of them. Blocks on disks that do
// not answer are left out.
Result<HeldSpace::Bytes> MeasureSnapshotSpace(const ScanParts& parts, const PacedScan& scan);

}  // namespace cairn
