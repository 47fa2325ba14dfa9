// Moves the entries of the directories that a restore keeps aside, and the restored ones in. Pure.
#pragma once

#include "cairn/v1/command.pb.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// Advances the job's replacement by one command, at most to the phase DISCARDING. The emptied
// directories of the hidden tree are left to the cleaning.
// REQUIRES: the caller's permissions for the paired directories were checked.
Status ExchangeEntries(const v1::Command& command, v1::TreeJobRecord& job,
                       MetadataTransaction& txn);

}  // namespace cairn
