// The cluster's health as an ordinary user sees it. No certificate is needed.
#pragma once

#include <string>

#include "cairn/v1/admin.pb.h"
#include "common/status.h"

namespace cairn {

// Returns "." if it is on a Cairn mount, and otherwise a mount point of the only mounted cluster.
// kNotFound: nothing is mounted. kInvalidArgument: several clusters are.
Result<std::string> FindDefaultMountPath();

// Reports the cluster's problems, and the quotas of `path` and the caller. kUnavailable: no
// leader responds. kUnimplemented: the mount or the leader is older than 0.4.
Result<v1::GetHealthResponse> FetchHealthThroughMount(const std::string& path);

}  // namespace cairn
