// Chooses the entry that goes when a name has too many. Pure.
#pragma once

#include "cairn/v1/trash_records.pb.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// The entries of files that a move has replaced and all others have separate limits.
bool HasSpaceForEntry(const v1::TrashedName& name, const v1::TrashEntry& added);

// Returns the index of the entry that `added` displaces.
int ChooseDisplacedEntry(const v1::TrashedName& name, const v1::TrashEntry& added,
                         const MetadataTransaction& txn);

}  // namespace cairn
