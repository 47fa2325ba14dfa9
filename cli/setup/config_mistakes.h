// Values that a program accepts when it starts, although they cannot be what was meant.
#pragma once

#include "common/config_keys.h"
#include "common/status.h"
#include "rpc/host_config.h"

namespace cairn {

// kInvalidArgument names the first such value with its file and line, and says what to write.
// Servers do not refuse these values, because one may have data in a directory called "~".
Status CheckForMistakes(ConfigKind kind, const HostConfig& config);

}  // namespace cairn
