// `cairn scrub start --wait`, for commands that need healthy replicas first.
#pragma once

#include "cli/verb.h"

namespace cairn {

// Scrubs all disks, and prints the progress and the result. kPartial: problems remain.
Result<ExitCode> ScrubAllDisks(const ClusterOptions& cluster, const Console& console);

}  // namespace cairn
