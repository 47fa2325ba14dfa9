// Reads the sums that the metaservers keep, through a mount, and prints those of owners.
#pragma once

#include <string>

#include "cairn/v1/files.pb.h"
#include "cli/files/local_file.h"
#include "cli/output/output.h"

namespace cairn {

// Returns the sums of the directory, with all pages of its parts. kNotSupported or kUnimplemented
// say why the cluster has none yet.
Result<v1::GetUsageResponse> FetchUsage(const std::string& path, const LocalFile& directory,
                                        v1::GetUsageRequest::Parts parts);

// The parts are users or groups. The largest comes first.
void PrintOwners(const v1::GetUsageResponse& usage, bool of_users, bool json,
                 const Console& console);

}  // namespace cairn
