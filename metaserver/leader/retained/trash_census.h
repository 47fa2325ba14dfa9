// Measures what the purge of each file in the trash would free. That changes whenever a snapshot or
// a clone of the file comes or goes, so the stored figures are corrected too.
#pragma once

#include "metaserver/leader/retained/paced_scan.h"
#include "metaserver/leader/trash/trash_shares.h"

namespace cairn {

// Trashed files that share blocks each count an equal part of them.
Result<TrashTally> CountTrash(const ScanParts& parts, const PacedScan& scan);

}  // namespace cairn
