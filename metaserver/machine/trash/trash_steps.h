// The commands that purge the trash, empty it, and set its retentions. Pure.
#pragma once

#include <cstddef>

#include "cairn/v1/command.pb.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// Other commands wait for one purge at most, which takes some milliseconds.
inline constexpr size_t kTrashEntriesPerPurge = 500;

// The outcome tells what has gone.
Result<v1::Outcome> RunTrashCommand(const v1::Command& command, MetadataTransaction& txn);

// Returns kNotSupported until the upgrade is finalized and the count has ended.
Status CheckHasTrash(const v1::StateRecord& state);
// Returns kInvalidArgument for a retention that is too long.
Status CheckRetention(uint32_t seconds);

}  // namespace cairn
