// Reads the sums of a tree, and those of its subdirectories or of owners.
#pragma once

#include "cairn/v1/files.pb.h"
#include "common/status.h"
#include "metaserver/machine/usage/readiness.h"
#include "namespace/rows/read_view.h"

namespace cairn {

inline constexpr int kMostUsageParts = 4096;

// Unless the caller `sees_all_owners`, it gets only itself and its own groups. kAccessDenied: it
// may not list the directory. It also fails as CheckHasSums() and LoadDirectory() do.
Result<v1::GetUsageResponse> ReadUsage(const ReadView& view, const v1::GetUsageRequest& request,
                                       bool sees_all_owners, int most_parts = kMostUsageParts);

}  // namespace cairn
