// The operations that a mount may run itself under a delegation. The mount runs them over its
// copy of the rows and the metaservers run them again, so both compute the same (decision 0019).
#pragma once

#include <cstdint>

#include "cairn/v1/command.pb.h"
#include "common/ids.h"
#include "common/status.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// Returns kNotSupported for any other command. After a failure the caller rolls back.
Result<v1::Outcome> RunDelegable(const v1::Command& command, MetadataTransaction& txn);

// Returns 0 if the inode has no row.
Result<uint64_t> VersionOf(const ReadView& view, InodeId inode);

}  // namespace cairn
