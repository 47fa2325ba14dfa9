// Adds all inodes of one view up, and compares that with the sums that it holds (rule M11).
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "common/status.h"
#include "metaserver/machine/usage/readiness.h"
#include "namespace/rows/read_view.h"

namespace cairn {

struct WrongSums {
  uint64_t count = 0;
  std::vector<std::string> examples;
};

// `goes_on` hears how many inodes are done, now and then, and ends the check with kCancelled by
// returning false. It also fails as CheckHasSums() does. It needs memory for each directory.
Result<WrongSums> CheckSums(const ReadView& view,
                            const std::function<bool(uint64_t)>& goes_on = nullptr);

}  // namespace cairn
