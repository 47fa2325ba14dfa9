// What other code needs to know about the restore of a metadata backup. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cairn/v1/command.pb.h"
#include "cairn/v1/records.pb.h"
#include "common/status.h"

namespace cairn {

// A file that is cut by a restore skips so many generations, to get past the stamps that the old
// cluster has left on its chunks.
inline constexpr uint64_t kRestoreGenerationStep = uint64_t{1} << 32;

// The ids of the clusters whose disks this one has taken over for good.
std::vector<std::string> ReplacedClusters(const v1::StateRecord& state);

// The answer to a request that has to wait until the restore is confirmed.
Status RestoreNotConfirmed();

}  // namespace cairn
