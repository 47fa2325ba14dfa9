// A worker gets only the jobs that it could read and remove with system calls. Pure.
#pragma once

#include "namespace/rows/rows.h"

namespace cairn {

// `directory` is the queue, whose own permissions the caller checks.
bool MayTakeJob(const v1::Attributes& directory, const v1::Attributes& job,
                const v1::Caller& caller);

// Returns the oldest such job among the first 4,096 that are ready, or 0.
Result<InodeId> FindJobFor(const ReadView& view, const v1::Attributes& directory,
                           const v1::QueueRecord& queue, const v1::Caller& caller);

}  // namespace cairn
