// Reads the limits of quotas as people write them. Pure.
#pragma once

#include <cstdint>
#include <string_view>

#include "common/status.h"

namespace cairn {

// Both return 0 for "none", and kInvalidArgument with examples for what they cannot read. Case and
// blanks around the number do not matter, and fractions are rounded down.

// "10G" and "10 GiB" count in 1024s and "1.5TB" in 1000s, as with coreutils. A number alone is
// bytes.
Result<uint64_t> ParseByteLimit(std::string_view text);
// "50000", "50k" and "1.5M" count in 1000s.
Result<uint64_t> ParseInodeLimit(std::string_view text);

}  // namespace cairn
