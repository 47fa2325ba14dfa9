// Measures the disk space that snapshots hold and no live file shows.
#pragma once

#include "metaserver/leader/retained/paced_scan.h"
#include "metaserver/leader/snapshots/held_space.h"

namespace cairn {

// Blocks that snapshots of several directories hold count for one of them. While its disks do not
// answer, a directory keeps at least its `earlier` figure.
Result<HeldSpace::Bytes> MeasureSnapshotSpace(const ScanParts& parts, const PacedScan& scan,
                                              const HeldSpace& earlier);

}  // namespace cairn
