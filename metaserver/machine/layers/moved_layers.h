// Puts the layers that have moved since a backup into its restored rows (rule E10). Pure. Both
// functions can be repeated.
#pragma once

#include "cairn/v1/backup.pb.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// The old cluster has gone through fewer eras than this since the backup.
inline constexpr uint64_t kRestoreEraStep = uint64_t{1} << 32;

// Adds what the backup lacks of a pool that a disk has saved. Its new groups have no members.
Status AdoptPool(const v1::Pool& saved, MetadataTransaction& txn);

// The first layer must be in the backup. Known layers keep the given chunks, and the others go
// below the last known one. An unfinished move among them is dissolved into ordinary layers.
Status AdoptMovedLayers(const v1::RestoreCommand::MovedLayers& moved, MetadataTransaction& txn);

}  // namespace cairn
